import type { LockEntry } from '@zkl/client-sdk/inspect';
import { cancelLock } from '@zkl/client-sdk/internal/tools';
import { cancelLockCommand } from '../value/equivalent-commands.ts';
import { client } from '../app-shell/connection.ts';
import { escapeControls } from '../format.ts';
import { ConfirmDialog } from '../ui/confirm-dialog.tsx';
import { parentOf } from '../znode-paths.ts';

const PROBLEMS = {
  notHeld: 'Nothing was cancelled: this holder no longer has the lock.',
  released: 'The holder has released or lost the lock without confirming the request.',
  unconfirmed:
    'The holder has not confirmed the request. If it is only blocked or cut off, it still finds it. Jobs and clients of 0.14 never do: stop the process, or end its session.',
} as const;

export function CancelHolderDialog({ holder, onClose }: { readonly holder: LockEntry; readonly onClose: () => void }) {
  const { token } = holder;
  const path = parentOf(holder.path);
  const cancel = async (): Promise<void> => {
    const { outcome } = await cancelLock(client.value, path, { token });
    if (outcome !== 'cancelled') throw new Error(PROBLEMS[outcome]);
  };
  return (
    <ConfirmDialog
      title={`Cancel the holder of ${escapeControls(path)}`}
      verb="Cancel holder"
      command={cancelLockCommand(path, token)}
      dismissal="Close"
      isDanger
      onConfirm={cancel}
      onClose={onClose}
    >
      <p>
        This aborts the signal of the holder with the fencing token {String(token)}. It keeps the lock until its work
        has stopped. Its other locks and the waiters are not affected.
      </p>
    </ConfirmDialog>
  );
}
