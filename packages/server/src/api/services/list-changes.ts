import { create } from '@bufbuild/protobuf';
import { compareZxid, type Zxid } from '@zkl/consensus';
import * as p from '@zkl/protocol';
import { type ChangeHistory, ChangeView } from '@zkl/state-machine';
import { badArguments, type Failure } from '../../base/errors/request-failure.ts';
import { zxidToBigint } from '../../base/zxid-codec.ts';

/** These limits keep a page within a few milliseconds of the event loop. */
const VISITS_MAX = 50_000;
const PAGE_CHANGES_MAX = 1_000;
/** A page ends with the change that reaches this size. */
const PAGE_BYTES_MAX = 512 * 1024;
const TYPES = { created: p.ChangeType.CREATED, set: p.ChangeType.SET, deleted: p.ChangeType.DELETED };

/**
 * One page of the changes to a subtree. A cursor is the zxid of the next change and its index in
 * that write, which are the same on every server.
 */
export function listChanges(
  history: ChangeHistory,
  { path: root, cursor, withArchive }: Pick<p.ListChangesRequest, 'path' | 'cursor' | 'withArchive'>,
  showsCallers: boolean,
): p.ListChangesResponse | Failure {
  const floor = withArchive ? history.archive.floor : history.floor;
  const start = startOf(history, floor, cursor);
  if (start === undefined) return badArguments('The cursor is not the next_cursor of a page.');
  const page = create(p.ListChangesResponseSchema, { rememberedAfterZxid: zxidToBigint(floor), reportsAuthors: true });
  const rootBytes = Buffer.from(root);
  if (cursor === '') page.epochEndZxids = history.epochEnds.map(zxidToBigint);
  if (withArchive) {
    page.archivedThroughZxid = zxidToBigint(history.floor);
    page.partialThroughZxid = zxidToBigint(history.archive.lostValuesThrough(rootBytes));
  }
  const view = new ChangeView();
  let bytes = 0;
  for (let position = start; read(history, position, view); position++) {
    if (position - start === VISITS_MAX || page.changes.length === PAGE_CHANGES_MAX || bytes >= PAGE_BYTES_MAX) {
      page.nextCursor = `${view.epoch}:${view.counter}:${view.index}`;
      break;
    }
    if (view.isEphemeral || !view.isWithin(rootBytes)) continue;
    const change = toMessage(view, showsCallers);
    page.changes.push(change);
    bytes += view.pathLength + (change.previousData?.length ?? 0);
  }
  return page;
}

/** The archived changes take the positions directly before the history's first. */
function read(history: ChangeHistory, position: number, view: ChangeView): boolean {
  const { first, archive } = history;
  return position < first ? archive.read(position - first + archive.length, view) : history.read(position, view);
}

/** The position of the first change that is after `floor`, and not before the cursor. */
function startOf(history: ChangeHistory, floor: Zxid, cursor: string): number | undefined {
  if (cursor !== '' && !/^\d{1,10}:[1-9]\d{0,9}:\d{1,10}$/.test(cursor)) return undefined;
  const [epoch = 0, counter = 0, index = 0] = cursor.split(':').map(Number);
  const view = new ChangeView();
  let [low, high] = [history.first - history.archive.length, history.end];
  while (low < high) {
    const middle = Math.floor((low + high) / 2);
    read(history, middle, view);
    const { zxid } = view;
    if (compareZxid(zxid, floor) > 0 && (compareZxid(zxid, { epoch, counter }) || view.index - index) >= 0)
      high = middle;
    else low = middle + 1;
  }
  return low;
}

function toMessage(view: ChangeView, showsCaller: boolean): p.PastChange {
  const change = create(p.PastChangeSchema, {
    type: TYPES[view.type],
    path: view.path,
    zxid: zxidToBigint(view.zxid),
    timeMs: view.timeMs,
    caller: showsCaller ? view.caller : '',
    author: view.author,
    dataLength: view.data?.length ?? 0,
  });
  // The response is encoded later, when the history may have reused these bytes.
  if (view.previousData !== null) change.previousData = new Uint8Array(view.previousData);
  const attributes = view.deletedAttributes;
  if (attributes === undefined) return change;
  change.deleted = create(p.DeletedZnodeSchema, {
    ...attributes,
    ttlMs: BigInt(attributes.ttlMs),
    expired: view.isExpiry,
    afterEphemeral: view.isAfterEphemeral,
  });
  return change;
}
