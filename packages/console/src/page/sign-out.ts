import { plural } from './format.ts';
import { forgetCredentials } from './app-shell/credentials.ts';
import { draftPaths, setDraft } from './value/drafts.ts';

/** Asks before it removes anything, because the browser's own question would come too late. */
export function signOut(): void {
  const drafts = draftPaths.value;
  if (drafts.length > 0 && !confirm(`Sign out, and discard ${plural(drafts.length, 'unsaved draft')}?`)) return;
  for (const path of drafts) setDraft(path, undefined);
  forgetCredentials();
}
