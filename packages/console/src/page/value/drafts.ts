/** The unsaved values of the current caller in this browser tab. */
import { computed, signal } from '@preact/signals';
import { caller } from '../app-shell/connection.js';
import { draftKeyPrefix, tabStorage } from '../app-shell/browser-storage.js';
import { DraftStore, type Draft } from './draft-store.js';

const store = computed(() =>
  caller.value === undefined ? new DraftStore(undefined, '') : new DraftStore(tabStorage, draftKeyPrefix(caller.value)),
);
const revision = signal(0);

export const draftPaths = signal<readonly string[]>([]);
store.subscribe(({ paths }) => (draftPaths.value = paths));

// The session storage does not outlive the tab.
addEventListener('beforeunload', (event) => {
  if (draftPaths.value.length > 0) event.preventDefault();
});

/** A component that calls this renders again when a draft changes. */
export function draftOf(path: string): (Draft & { readonly isStored: boolean }) | undefined {
  void revision.value;
  const draft = store.value.get(path);
  return draft && { ...draft, isStored: store.value.isStored(path) };
}

/** Undefined discards the draft. */
export function setDraft(path: string, draft: Draft | undefined): void {
  if (draft === undefined) store.value.delete(path);
  else store.value.set(path, draft);
  revision.value++;
  if (store.value.paths.length !== draftPaths.value.length) draftPaths.value = store.value.paths;
}
