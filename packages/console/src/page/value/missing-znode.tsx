import type { Client } from '@zkl/client-sdk/web';
import { usePolled, type Polled } from '../app-shell/poll-while-visible.js';
import { LOCAL, may } from '../app-shell/connection.js';
import { parentOf } from '../znode-paths.js';
import { Empty } from '../ui/empty-state.js';
import { undoCommand } from './equivalent-commands.js';

const POLL_MS = 1_000;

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
export function MissingZnode({ path }: { readonly path: string }) {
  const parents = useMissingParents(path).value;
  // An undo of this znode alone would restore only a part of a deleted subtree.
  const top = parents && (parents[0] ?? path);
  return (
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
  );
}
