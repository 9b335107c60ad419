// The requests that add, check, remove and restore watches. Setting a watch needs no permission,
// because each event is authorized when it is sent.
import { compareZxids, OPEN_ACL, QUERY_EXISTS, type Zxid } from '@zkl/wire';
import { JuteError, type JuteReader } from '../jute.js';
import { ERROR, EVENT, OP } from '../protocol.js';
import { WATCH } from '../watches/watch-table.js';
import { EMPTY, type ClientContext, type Read, type Response } from './client-context.js';
import { isSystemPath, systemZnode } from '../system-znodes.js';

/** The kinds of watches by the mode of `addWatch`, and by the type of the other two requests. */
const MODES = [WATCH.persistent, WATCH.recursive];
const TYPES = [undefined, WATCH.child, WATCH.data, WATCH.any, WATCH.persistent, WATCH.recursive];

/** The lists of paths in `setWatches2`. `setWatches` has the first three. */
const LISTS = ['data', 'exists', 'child', 'persistent', 'recursive'] as const;
type List = (typeof LISTS)[number];

/** The watches of one request are restored in one step, which blocks the event loop. */
const RESTORED_WATCHES_MAX = 300_000;

/** Decodes a watch request. Returns undefined for other operations. Throws `JuteError`. */
export function decodeWatchRequest(op: number, body: JuteReader): Read | undefined {
  if (op === OP.setWatches || op === OP.setWatches2) {
    const lastSeen = body.zxid();
    let parts = 0;
    const readPath = (): string => {
      if (++parts > RESTORED_WATCHES_MAX) throw new JuteError('the request has too many watches');
      return body.text();
    };
    const lists = LISTS.slice(0, op === OP.setWatches ? 3 : 5).map(() => body.vector(readPath));
    return { path: undefined, isScan: true, parts, run: (client) => setWatches(client, lastSeen, lists) };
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

/** Sends the events that the client missed since `lastSeen`, and sets the other watches again. */
function setWatches(client: ClientContext, lastSeen: Zxid, lists: readonly (readonly string[])[]): Response {
  const { link, watches } = client;
  for (const [index, paths] of lists.entries()) {
    const list = LISTS[index]!;
    for (const path of paths) {
      const type = missedEvent(client, list, path, lastSeen);
      // The ACL of a deleted znode is gone. Any read reveals that a znode does not exist.
      if (type !== undefined) client.onEvent(type, path, link.aclOf(path) ?? OPEN_ACL, watches.eventFrame(type, path));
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
