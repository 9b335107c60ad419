import { Inspector, type LockInfo } from '@zkl/client-sdk/inspect';
import { isZklError, type Client } from '@zkl/client-sdk/web';
import { useState } from 'preact/hooks';
import { count, escapeControls, hex, plural } from '../format.js';
import { usePolled } from '../frame/activity.js';
import { client, LOCAL, mayInCluster } from '../frame/connection.js';
import { linkTo } from '../frame/links.js';
import { nameOf } from '../paths.js';
import { ConfirmDialog } from '../ui/confirm-dialog.js';
import { deleteCommand } from './commands.js';
import { deleteZnode, type Znode } from './writes.js';

const LOCK_PAGES_MAX = 5;
const TWO_HOLDERS =
  'The next waiter would acquire the lock while the holder may still be working: two holders at once.';

const PROBLEMS = {
  conflict: 'Nothing was deleted, because the znode changed after this dialog opened. Cancel, and review it.',
  unknown: 'The outcome is unknown: the znode may have been deleted, or may still be. You can try again.',
} as const;

/** A lock in the subtree, null if it has none, or undefined if that is unknown. */
async function findHeldLock(from: Client, path: string, signal: AbortSignal): Promise<LockInfo | null | undefined> {
  let cursor: string | undefined;
  for (let page = 0; page < LOCK_PAGES_MAX; page++) {
    const { locks, next } = await new Inspector(from).listLocks(path, { cursor, signal, entriesMax: 1 });
    if (locks.length > 0 || next === undefined) return locks[0] ?? null;
    cursor = next;
  }
  return undefined;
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
  const remove = async (): Promise<void> => {
    const outcome = await deleteZnode(client.value, path, znode).catch((error: unknown) => {
      throw isZklError(error) ? new Error(`Nothing was deleted. ${error.message}`, { cause: error }) : error;
    });
    if (outcome.kind !== 'done') throw new Error(PROBLEMS[outcome.kind]);
    onDeleted();
  };
  return (
    <ConfirmDialog
      title={`Delete ${escapeControls(path)}`}
      verb="Delete"
      command={deleteCommand(path, reviewed.mzxid, isRecursive)}
      isDanger
      isDisabled={isRecursive && typed !== name}
      onConfirm={remove}
      onClose={onClose}
    >
      {isRecursive ? (
        <>
          <SubtreeSummary path={path} />
          <label class="field">
            <span>
              Type <code>{name}</code> to confirm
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
      {reviewed.ephemeralOwner !== 0n && (
        <p class="notice">
          This znode is ephemeral, and its session may hold a lock with it. {TWO_HOLDERS} It is safer to{' '}
          {mayInCluster('observe') ? (
            <a href={linkTo('sessions', `/${hex(reviewed.ephemeralOwner)}`)}>end the session</a>
          ) : (
            'end the session'
          )}{' '}
          instead.
        </p>
      )}
    </ConfirmDialog>
  );
}

function SubtreeSummary({ path }: { readonly path: string }) {
  const { value: total } = usePolled((from, signal) => from.count(path, { ...LOCAL, signal }), 3_000, [path]);
  const { value: lock } = usePolled((from, signal) => findHeldLock(from, path, signal), 3_000, [path]);
  return (
    <>
      <p>Also deletes every znode below it{total && `: ${count(total.count)} at the moment`}.</p>
      {lock !== null && (
        <p class="notice">
          {lock === undefined
            ? 'This subtree may contain locks that are held.'
            : `The lock ${escapeControls(lock.path)} ${lock.holderCount > 0 ? 'is held' : 'has a waiter'}.`}{' '}
          Another client could acquire a deleted lock while its holder may still be working: two holders at once. It is
          safer to end its holder's session instead.
        </p>
      )}
    </>
  );
}
