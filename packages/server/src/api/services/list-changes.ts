import { create } from '@bufbuild/protobuf';
import * as p from '@zkl/protocol';
import { ChangeView } from '@zkl/state-machine';
import { badArguments, type Failure } from '../../base/failure.js';
import { zxidToBigint } from '../../base/zxid-codec.js';
import type { ChangeSource } from '../../coordination/watch/change-source.js';

/** These limits keep a page within a few milliseconds of the event loop. */
const VISITS_MAX = 10_000;
const PAGE_CHANGES_MAX = 500;
/** A page ends with the change that reaches this size. */
const PAGE_BYTES_MAX = 512 * 1024;
const TYPES = { created: p.ChangeType.CREATED, set: p.ChangeType.SET, deleted: p.ChangeType.DELETED };

/**
 * One page of the changes to a subtree. A cursor is the zxid of the next change and its index in
 * that write, which are the same on every server.
 */
export function listChanges(
  history: ChangeSource,
  { path: root, cursor }: Pick<p.ListChangesRequest, 'path' | 'cursor'>,
  showsCallers: boolean,
): p.ListChangesResponse | Failure {
  const start = startOf(history, cursor);
  if (start === undefined) return badArguments('The cursor is not the next_cursor of a page.');
  const page = create(p.ListChangesResponseSchema, { rememberedAfterZxid: zxidToBigint(history.floor) });
  const prefix = root === '/' ? root : `${root}/`;
  const view = new ChangeView();
  let bytes = 0;
  for (let position = start; history.read(position, view); position++) {
    if (position - start === VISITS_MAX || page.changes.length === PAGE_CHANGES_MAX || bytes >= PAGE_BYTES_MAX) {
      page.nextCursor = `${view.epoch}:${view.counter}:${view.index}`;
      break;
    }
    if (view.isEphemeral) continue;
    const { path } = view;
    if (path !== root && !path.startsWith(prefix)) continue;
    const change = toMessage(view, path, showsCallers);
    if (change.deleted) change.deleted.afterEphemeral = view.index > 0 && isEphemeralDeletion(history, position - 1);
    page.changes.push(change);
    bytes += view.pathBytes.length + (change.previousData?.length ?? 0);
  }
  return page;
}

function startOf(history: ChangeSource, cursor: string): number | undefined {
  const oldest = history.positionAfter(history.floor);
  if (cursor === '') return oldest;
  if (!/^\d{1,10}:[1-9]\d{0,9}:\d{1,10}$/.test(cursor)) return undefined;
  const [epoch = 0, counter = 0, index = 0] = cursor.split(':').map(Number);
  const write = history.positionAfter({ epoch, counter: counter - 1 });
  return write === undefined ? oldest : write + index;
}

function isEphemeralDeletion(history: ChangeSource, position: number): boolean {
  const view = new ChangeView();
  return history.read(position, view) && view.isEphemeral && view.type === 'deleted';
}

function toMessage(view: ChangeView, path: string, showsCaller: boolean): p.PastChange {
  const change = create(p.PastChangeSchema, {
    type: TYPES[view.type],
    path,
    zxid: zxidToBigint(view.zxid),
    timeMs: view.timeMs,
    caller: showsCaller ? view.caller : '',
    dataLength: view.data?.length ?? 0,
  });
  // The response is encoded later, when the history may have reused these bytes.
  if (view.previousData !== null) change.previousData = new Uint8Array(view.previousData);
  const attributes = view.deletedAttributes;
  if (attributes === undefined) return change;
  const { ttlMs } = attributes;
  const expired = ttlMs > 0 && view.timeMs - view.stat.mtimeMs >= ttlMs;
  change.deleted = create(p.DeletedZnodeSchema, { ...attributes, ttlMs: BigInt(ttlMs), expired });
  return change;
}
