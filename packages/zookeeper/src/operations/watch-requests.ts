// The requests that add, check, remove and restore watches. Setting a watch needs no permission,
// because each event is authorized when it is sent.
import type { ReadSteps } from '@zkl/state-machine';
import { compareZxids, OPEN_ACL, QUERY_EXISTS, type Zxid } from '@zkl/wire';
import { JuteError, JuteReader } from '../jute.ts';
import { ERROR, EVENT, OP } from '../protocol.ts';
import { singleEvent } from '../watches/encoded-event-buffer.ts';
import { WATCH } from '../watches/watch-index.ts';
import { EMPTY, STEP_ITEMS, type ClientContext, type Read, type Response } from './client-context.ts';
import { isSystemPath, systemZnode } from '../system-znodes.ts';

/** The kinds of watches by the mode of `addWatch`, and by the type of the other two requests. */
const MODES = [WATCH.persistent, WATCH.recursive];
const TYPES = [undefined, WATCH.child, WATCH.data, WATCH.any, WATCH.persistent, WATCH.recursive];

/** The lists of paths in `setWatches2`. `setWatches` has the first three. */
const LISTS = ['data', 'exists', 'child', 'persistent', 'recursive'] as const;
type List = (typeof LISTS)[number];

/** A request is validated in one step, which blocks the event loop. */
const RESTORED_WATCHES_MAX = 300_000;

/** Decodes a watch request. Returns undefined for other operations. Throws `JuteError`. */
export function decodeWatchRequest(op: number, body: JuteReader): Read | undefined {
  if (op === OP.setWatches || op === OP.setWatches2) {
    const lastSeen = body.zxid();
    const { bytes, at, end } = body;
    const lists = LISTS.slice(0, op === OP.setWatches ? 3 : 5);
    // The paths are decoded only when they are restored, which takes several steps.
    const parts = lists.reduce((sum) => sum + skipPaths(body, RESTORED_WATCHES_MAX - sum), 0);
    const run: Read['run'] = (client) => setWatches(client, lastSeen, lists, new JuteReader(bytes, at, end));
    return { path: undefined, isScan: true, parts, isLarge: () => parts > STEP_ITEMS, run };
  }
  if (op !== OP.addWatch && op !== OP.checkWatches && op !== OP.removeWatches) return undefined;
  const path = body.text();
  const kinds = (op === OP.addWatch ? MODES : TYPES)[body.int()];
  if (kinds === undefined) throw new JuteError('the kind of watch is unknown');
  const run = (client: ClientContext): Response => {
    // The Java client reads an int32 from this response, and drops the connection without one.
    if (op === OP.addWatch) return client.watches.add(client, path, kinds) ? (out) => out.int(0) : ERROR.systemError;
    if (((client.watchedPaths.get(path) ?? 0) & kinds) === 0) return ERROR.noWatcher;
    if (op === OP.removeWatches) client.watches.remove(client, path, kinds);
    return EMPTY;
  };
  return { path, isScan: false, run };
}

/** Validates a vector of at most `countMax` paths, and returns its length. */
function skipPaths(body: JuteReader, countMax: number): number {
  const count = body.int();
  if (count < -1 || count > countMax) throw new JuteError(`a list of ${count} watches is not allowed`);
  for (let index = 0; index < count; index++) {
    const length = body.int();
    if (length !== -1) body.skip(length);
  }
  return Math.max(0, count);
}

/**
 * Sends the events that the client missed since `lastSeen`, and sets the other watches again. Each
 * path is checked and watched in the same step, so no change between two steps is lost.
 */
function* setWatches(
  client: ClientContext,
  lastSeen: Zxid,
  lists: readonly List[],
  body: JuteReader,
): ReadSteps<Response> {
  const { link, watches } = client;
  let restored = 0;
  for (const list of lists) {
    for (let left = body.int(); left > 0; left--) {
      if (restored++ === STEP_ITEMS / 4) {
        restored = 1;
        yield;
      }
      const path = body.text();
      const type = missedEvent(client, list, path, lastSeen);
      // The ACL of a deleted znode is gone. Any read reveals that a znode does not exist.
      if (type !== undefined) client.onEvents(singleEvent(type, path, link.aclOf(path) ?? OPEN_ACL));
      else if (!watches.add(client, path, WATCH[list === 'exists' ? 'data' : list])) return ERROR.systemError;
    }
  }
  return EMPTY;
}

function missedEvent({ link }: ClientContext, list: List, path: string, lastSeen: Zxid): number | undefined {
  if (list === 'persistent' || list === 'recursive' || !link.maySee(path, list === 'child')) return undefined;
  const found = isSystemPath(path) ? systemZnode(path) : link.read({ query: QUERY_EXISTS, path, startAfter: '' });
  const stat = found !== undefined && 'stat' in found ? found.stat : undefined;
  if (list === 'exists') return stat === undefined ? undefined : EVENT.created;
  if (stat === undefined) return EVENT.deleted;
  if (compareZxids(list === 'data' ? stat.mzxid : stat.pzxid, lastSeen) <= 0) return undefined;
  return list === 'data' ? EVENT.dataChanged : EVENT.childrenChanged;
}
