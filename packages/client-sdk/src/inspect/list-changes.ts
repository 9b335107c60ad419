/** Reads the changes to a subtree from the servers' change history, for `zkl undo`. */
import {
  ChangeType as ProtoType,
  InspectService,
  type DeletedZnode,
  type ListChangesResponse,
  type PastChange as ProtoChange,
} from '@zkl/protocol/lean-inspect';
import type { ChangeType } from '@zkl/wire';
import type { CallOptions } from '../base/api/call-options.ts';

import type { Client } from '../client/api/client.ts';
import type { Caller } from '../engine/caller.ts';
import type { Endpoint } from '../engine/cluster/endpoint.ts';
import { ignoreIfDown } from '../transport/errors/ignore-if-down.ts';

/** The timeout for other servers, which may have a longer change history. */
const OTHER_TIMEOUT_MS = 2_000;

/** One change of a znode that is not ephemeral. */
export interface PastChange extends Pick<ProtoChange, 'path' | 'zxid' | 'timeMs' | 'caller' | 'author' | 'dataLength'> {
  readonly type: ChangeType;
  readonly previousData: Uint8Array | null;
  readonly deleted: DeletedZnode | undefined;
}

/** Every change to a subtree after the zxid `rememberedAfter`, or since the time `sinceMs`. */
export interface ChangeListing {
  /** Oldest first. */
  readonly changes: readonly PastChange[];
  readonly rememberedAfter: bigint;
  readonly sinceMs: number;
  /** Up to this zxid, changes of TTL znodes and of containers with a value may be missing. */
  readonly partialThrough: bigint;
  /** The last zxid of each recent epoch that has ended. */
  readonly epochEnds: readonly bigint[];
}

/**
 * Lists the changes at or below `path`, up to the zxid `until`. With `from`, the listing starts at
 * that write, and has no `epochEnds`. With `pagesMax`, it may end before `until`.
 *
 * @param isEnough - If it returns false, the other servers are asked too, because the change
 *   history of each one reaches back only to its own last start.
 */
export async function listChanges(
  client: Client,
  path: string,
  until: bigint,
  isEnough: (listing: ChangeListing) => boolean,
  { from, pagesMax = Infinity, ...options }: CallOptions & { readonly from?: bigint; readonly pagesMax?: number },
): Promise<ChangeListing> {
  const { caller } = client as Client & { readonly caller: Caller };
  const access = caller.clusterAccess;
  const soon = { ...options, timeoutMs: OTHER_TIMEOUT_MS };
  const listAt = (endpoint?: Endpoint): Promise<ChangeListing> =>
    allPages(caller, from, until, pagesMax, (cursor) => {
      const request = { path: caller.rooted(path), cursor, atLeastZxid: until, withArchive: true };
      const method = InspectService.method.listChanges;
      const result = (reply: ListChangesResponse): ListChangesResponse => reply;
      const question = { method, isNew: true, path, request: () => request, result };
      return endpoint ? access.ask(endpoint, question, soon) : access.read(question, options);
    });
  let best = await listAt();
  if (isEnough(best) || best.rememberedAfter === 0n || access.route.kind === 'server') return best;
  if (access.options.discover) await access.learnMembers(soon).catch(ignoreIfDown);
  for (const endpoint of access.router.endpoints.filter(({ serverId }) => serverId !== undefined)) {
    const other = await listAt(endpoint).catch(ignoreIfDown);
    if (other !== undefined && isBetter(other, best, isEnough)) best = other;
  }
  return best;
}

function isBetter(one: ChangeListing, other: ChangeListing, isEnough: (listing: ChangeListing) => boolean): boolean {
  if (isEnough(one) !== isEnough(other)) return isEnough(one);
  return one.rememberedAfter < other.rememberedAfter;
}

async function allPages(
  caller: Caller,
  from: bigint | undefined,
  until: bigint,
  pagesMax: number,
  ask: (cursor: string) => Promise<ListChangesResponse>,
): Promise<ChangeListing> {
  const found: PastChange[] = [];
  const epochEnds: bigint[] = [];
  let [rememberedAfter, partialThrough] = [0n, 0n];
  let [sinceMs, pages] = [0, 0];
  let cursor = from === undefined ? '' : `${from >> 32n}:${from & 0xffff_ffffn}:0`;
  do {
    const page = await ask(cursor);
    for (const change of page.changes) found.push(toPastChange(caller, change, found.at(-1)));
    // Changes can be evicted between two pages, or another server can respond.
    if (page.rememberedAfterZxid > rememberedAfter) rememberedAfter = page.rememberedAfterZxid;
    if (page.partialThroughZxid > partialThrough) partialThrough = page.partialThroughZxid;
    epochEnds.push(...page.epochEndZxids);
    sinceMs = Math.max(sinceMs, page.changesSinceMs);
    cursor = page.nextCursor;
  } while (cursor !== '' && ++pages < pagesMax && (found.at(-1)?.zxid ?? 0n) <= until);
  const changes = found.filter(({ zxid }) => zxid > rememberedAfter && zxid <= until);
  return { changes, rememberedAfter, sinceMs, partialThrough, epochEnds };
}

/** Equal values are shared with the change before, because each copy would take memory. */
function toPastChange(caller: Caller, change: ProtoChange, before: PastChange | undefined): PastChange {
  const { type, path, zxid, timeMs, caller: name, author, dataLength, previousData = null, deleted } = change;
  return {
    type: type === ProtoType.CREATED ? 'created' : type === ProtoType.SET ? 'set' : 'deleted',
    path: caller.unrooted(path),
    caller: name === before?.caller ? before.caller : name,
    author: author === before?.author ? before.author : author,
    zxid: zxid === before?.zxid ? before.zxid : zxid,
    timeMs,
    dataLength,
    previousData,
    deleted,
  };
}
