import type { LockInfo } from '@zkl/client-sdk/inspect';
import { findHeldLock } from '@zkl/client-sdk/internal/tools';
import { useState } from 'preact/hooks';
import { count, escapeControls, plural } from '../format.ts';
import { usePolled } from '../app-shell/poll-while-visible.ts';
import { client, LOCAL } from '../app-shell/connection.ts';
import { nameOf } from '../znode-paths.ts';
import { ConfirmDialog } from '../ui/confirm-dialog.tsx';
import { deleteCommand } from './equivalent-commands.ts';
import { deleteZnode, type Znode } from './conditional-writes.ts';

const POLL_MS = 3_000;

const PROBLEMS = {
  conflict: 'Nothing was deleted, because the znode changed after this dialog opened. Cancel, and review it.',
  unknown: 'The outcome is unknown: the znode may have been deleted, or may still be. You can try again.',
} as const;

function heldText({ path, holderCount }: LockInfo): string {
  const [state, who] = holderCount > 0 ? ['is held', 'holder'] : ['has a waiter', 'waiter'];
  return (
    `The lock ${escapeControls(path)} ${state}, and could get a second holder. Stop its ${who}, or end its session. ` +
    'To delete it anyway, add --break-locks to the command below.'
  );
}

export interface DeleteDialogProps {
  readonly path: string;
  /** The state that the user saw when opening the dialog. */
  readonly znode: Znode;
  readonly onDeleted: () => void;
  readonly onClose: () => void;
}

export function DeleteDialog({ path, znode, onDeleted, onClose }: DeleteDialogProps) {
  const reviewed = znode.stat;
  const [typed, setTyped] = useState('');
  const isRecursive = reviewed.numChildren > 0;
  const name = escapeControls(nameOf(path));
  const deletions = [{ path, isRecursive }];
  const { value: held } = usePolled((from, signal) => findHeldLock(from, deletions, { signal }), POLL_MS, [path]);
  const remove = async (): Promise<void> => {
    // The lock may have been acquired since the last poll.
    const lock = await findHeldLock(client.value, deletions);
    if (lock !== undefined) throw new Error(`Nothing was changed. ${heldText(lock)}`);
    const outcome = await deleteZnode(client.value, path, znode);
    if (outcome.kind !== 'done') throw new Error(PROBLEMS[outcome.kind]);
    onDeleted();
  };
  return (
    <ConfirmDialog
      title={`Delete ${escapeControls(path)}`}
      verb="Delete"
      command={deleteCommand(path, reviewed.mzxid, isRecursive)}
      isDanger
      isDisabled={held !== undefined || (isRecursive && typed !== name)}
      onConfirm={remove}
      onClose={onClose}
    >
      {isRecursive ? (
        <>
          <SubtreeSummary path={path} />
          <label class="field">
            <span>
              Type <code class="literal">{name}</code> to confirm
            </span>
            <input
              autocomplete="off"
              autocapitalize="off"
              spellcheck={false}
              value={typed}
              onInput={(event) => setTyped(event.currentTarget.value)}
            />
          </label>
        </>
      ) : (
        <p>
          Deletes version {reviewed.version} ({plural(reviewed.dataLength, 'byte')}).
        </p>
      )}
      {held !== undefined && <p class="notice">{heldText(held)}</p>}
    </ConfirmDialog>
  );
}

function SubtreeSummary({ path }: { readonly path: string }) {
  const { value: total } = usePolled((from, signal) => from.count(path, { ...LOCAL, signal }), POLL_MS, [path]);
  return <p>Also deletes every znode below it{total && `: ${count(total.count)} at the moment`}.</p>;
}
