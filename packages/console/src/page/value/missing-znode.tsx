import type { Client } from '@zkl/client-sdk/web';
import { escapeControls, messageOf, plural } from '../format.ts';
import { usePolled, type Polled } from '../app-shell/poll-while-visible.ts';
import { LOCAL, may } from '../app-shell/connection.ts';
import { linkTo } from '../app-shell/view-links.ts';
import { parentOf } from '../znode-paths.ts';
import { Empty } from '../ui/empty-state.tsx';
import { useDeletedDescendants, type Descendants } from './deletions.ts';
import { undoCommand } from './equivalent-commands.ts';

const POLL_MS = 1_000;
const LISTED_MAX = 200;

async function readMissingParents(from: Client, path: string, signal: AbortSignal): Promise<string[]> {
  const missing: string[] = [];
  for (let parent = parentOf(path); parent !== '/' && may('read', parent); parent = parentOf(parent)) {
    if ((await from.exists(parent, { ...LOCAL, signal })) !== undefined) break;
    missing.unshift(parent);
  }
  return missing;
}

/** The ancestors that do not exist, from the top. */
export function useMissingParents(path: string): Polled<readonly string[]> {
  return usePolled((from, signal) => readMissingParents(from, path, signal), POLL_MS, [path]);
}

/** Takes the place of the value of a znode that does not exist. */
export function MissingZnode({ path, deletedAt }: { readonly path: string; readonly deletedAt: bigint | undefined }) {
  const parents = useMissingParents(path).value;
  // An undo of this znode alone would restore only a part of a deleted subtree.
  const top = parents && (parents[0] ?? path);
  return (
    <>
      <Empty title="This znode does not exist">
        If it was deleted recently, the history has its last values.
        {top !== undefined && may('write', top) && (
          <>
            <br />
            To restore a whole subtree, run:
            <br />
            <code class="literal">{undoCommand(top)}</code>
          </>
        )}
      </Empty>
      {deletedAt !== undefined && <FormerDescendants key={deletedAt} path={path} zxid={deletedAt} />}
    </>
  );
}

function FormerDescendants({ path, zxid }: { readonly path: string; readonly zxid: bigint }) {
  const { value, error } = useDeletedDescendants(path, zxid);
  if (error !== undefined) return <p class="notice">Its former children cannot be listed. {messageOf(error)}</p>;
  if (value === undefined) return null;
  const { last, earlier } = value;
  if (last.paths.length + earlier.paths.length === 0 && earlier.isComplete) return null;
  return (
    <div class="children deleted">
      <DeletedList title="Deleted with it" path={path} {...last} />
      <DeletedList title="Deleted before it" path={path} {...earlier} />
      {earlier.paths.length === 0 && !earlier.isComplete && (
        <p class="quiet">Znodes that were deleted before it may be missing here.</p>
      )}
    </div>
  );
}

function DeletedList({ title, path, paths, isComplete }: Descendants & Readonly<Record<'title' | 'path', string>>) {
  if (paths.length === 0) return null;
  // The upper levels are kept, because their pages list the lower ones.
  const listed = paths.toSorted((a, b) => a.split('/').length - b.split('/').length).slice(0, LISTED_MAX);
  return (
    <>
      <p class="quiet">
        {title}: {!isComplete && 'at least '}
        {plural(paths.length, 'znode')}, not counting ephemeral ones.
        {paths.length > LISTED_MAX && ` Only ${LISTED_MAX} are listed.`} Open one to restore it.
      </p>
      <ul aria-label={title}>
        {listed.toSorted().map((below) => (
          <li key={below}>
            <a href={linkTo('tree', below)} title={escapeControls(below)}>
              <b>{escapeControls(below.slice(path.length + 1))}</b>
            </a>
          </li>
        ))}
      </ul>
    </>
  );
}
