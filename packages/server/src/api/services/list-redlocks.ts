/** Lists the locks of the redlock adapter, which are TTL znodes without a session or a queue. */
import { create } from '@bufbuild/protobuf';
import { LockInfoSchema, LockMode, type ListLocksRequest, type LockInfo } from '@zkl/protocol';
import { matchesFilter, type ZnodeStateMachine } from '@zkl/state-machine';
import { zxidToBigint } from '../../base/zxid-codec.ts';

/** Sorts after every path, so that the lock index has nothing to list from such a cursor. */
const CURSOR = 'redlock:';
const PAGE_SIZE = 256;
/** The TTL, a UUID and, if it is not the znode's czxid, the fencing token. */
const DATA = /^\d+ \S+(?: (\d{1,19}))?$/;
const DATA_BYTES_MAX = 100;

/** One page. The path is the root of the adapter's client, its child `redlock`, or one lock. */
export function listRedlocks(
  state: ZnodeStateMachine,
  { path, cursor, contains }: Pick<ListLocksRequest, 'path' | 'cursor' | 'contains'>,
  locksMax: number,
): { readonly locks: LockInfo[]; readonly next: string } {
  const locksAt = (at: string): LockInfo[] => (matchesFilter(at, contains) ? describe(state, at) : []);
  const parent = path.endsWith('/redlock') ? path : `${path.replace(/\/$/, '')}/redlock`;
  let startAfter = cursor.startsWith(CURSOR) ? cursor.slice(CURSOR.length) : '';
  const page = state.children(parent, { startAfter, limit: PAGE_SIZE });
  if (page.kind === 'error') return { locks: locksAt(path), next: '' };
  const locks: LockInfo[] = [];
  for (const { name } of page.children) {
    if (locks.length === locksMax) return { locks, next: CURSOR + startAfter };
    locks.push(...locksAt(`${parent}/${name}`));
    startAfter = name;
  }
  return { locks, next: page.more ? CURSOR + startAfter : '' };
}

function describe(state: ZnodeStateMachine, path: string): LockInfo[] {
  if (!/\/redlock\/(?:lock|hash)-[^/]*$/.test(path) || state.expiryOf(path).ttlMs === 0) return [];
  const found = state.exists(path);
  const node = found.kind === 'exists' && found.stat && found.stat.dataLength <= DATA_BYTES_MAX && state.get(path);
  if (!node || node.kind !== 'node') return [];
  const fields = DATA.exec(Buffer.from(node.data ?? []).toString());
  if (fields === null) return [];
  const czxid = BigInt(fields[1] ?? zxidToBigint(node.stat.czxid));
  const holder = { path, mode: LockMode.EXCLUSIVE, czxid, createdAtMs: node.stat.ctimeMs };
  return [create(LockInfoSchema, { path, holders: [holder], holderCount: 1 })];
}
