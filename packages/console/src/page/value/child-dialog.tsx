import { escapeControls } from '../format.ts';
import { client, LOCAL } from '../app-shell/connection.ts';
import { navigate } from '../app-shell/router.ts';
import { childOf } from '../znode-paths.ts';
import { ConfirmDialog } from '../ui/confirm-dialog.tsx';
import { draftOf, setDraft } from './drafts.ts';

/** Asks for the name of a new child, and starts a draft for it. The znode is created on saving. */
export function ChildDialog({ path, onClose }: { readonly path: string; readonly onClose: () => void }) {
  const start = async (form: FormData): Promise<void> => {
    const name = form.get('name') as string;
    if (name.trim() === '' || name.startsWith('/'))
      throw new Error('Enter a name, such as app, or a path without the first /, such as config/app.');
    const child = childOf(path, name);
    // This also validates the name.
    if ((await client.value.exists(child, LOCAL)) !== undefined) throw new Error(`${child} already exists.`);
    if (draftOf(child) === undefined) setDraft(child, { text: '', baseMzxid: undefined });
    navigate('tree', child);
  };
  return (
    <ConfirmDialog title={`New child of ${escapeControls(path)}`} verb="Continue" onConfirm={start} onClose={onClose}>
      <label class="field">
        Name
        <input name="name" required autocomplete="off" autocapitalize="off" spellcheck={false} />
      </label>
      <p class="quiet">Next, you enter its value. You choose a TTL or a sequence number when you save.</p>
    </ConfirmDialog>
  );
}
