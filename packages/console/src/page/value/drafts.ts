/** The unsaved values of the current caller in this browser tab. */
import { computed, signal } from '@preact/signals';
import { escapeControls } from '../format.ts';
import { caller } from '../app-shell/connection.ts';
import { draftKeyPrefix, tabStorage } from '../app-shell/browser-storage.ts';
import { DraftStore, type Draft } from './draft-store.ts';

const store = computed(() =>
  caller.value === undefined ? new DraftStore(undefined, '') : new DraftStore(tabStorage, draftKeyPrefix(caller.value)),
);
const revision = signal(0);

export const draftPaths = signal<readonly string[]>([]);

/** The drafts of a visitor without a token, who keeps them when signing in. */
let anonymous: DraftStore | undefined;
store.subscribe((current) => {
  if (anonymous !== undefined && caller.peek() !== undefined) moveDrafts(anonymous, current);
  anonymous = caller.peek() === 'anyone' ? current : undefined;
  draftPaths.value = current.paths;
});

function moveDrafts(from: DraftStore, to: DraftStore): void {
  for (const path of from.paths) {
    const question = `You have an earlier draft of ${escapeControls(path)}. Replace it with the one from before you signed in?`;
    if (to.get(path) !== undefined && !confirm(question)) continue;
    to.set(path, from.get(path)!);
    from.delete(path);
  }
}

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

/** Records the text that is being saved, so that its arrival is not taken for a conflict. */
export function markSent(path: string, sentText: string | undefined): void {
  const draft = store.value.get(path);
  if (draft !== undefined) setDraft(path, { ...draft, sentText });
}
