// `/zookeeper` and its children are not stored. Curator replaces its connection string with the
// data of `/zookeeper/config`, so whoever could write that znode could redirect all clients.
import { PERMISSION_READ, ZXID_ZERO, type Acl, type Stat } from '@zkl/wire';
import type { Link } from './host-interface.ts';

/** The name of the system subtree. A stored znode with this name is hidden by it. */
export const SYSTEM_NAME = 'zookeeper';
const SYSTEM_PATH = '/zookeeper';

/** The ACL that system znodes report. */
export const SYSTEM_ACL: Acl = [{ scheme: 'world', id: 'anyone', permissions: PERMISSION_READ }];

const CHILDREN: ReadonlyMap<string, readonly string[]> = new Map([
  [SYSTEM_PATH, ['config', 'quota']],
  [`${SYSTEM_PATH}/config`, []],
  [`${SYSTEM_PATH}/quota`, []],
]);

/** The number of system znodes. */
export const SYSTEM_ZNODES: number = CHILDREN.size;

/** Whether a path is in the system subtree. */
export function isSystemPath(path: string): boolean {
  return path.startsWith(SYSTEM_PATH) && (path.length === SYSTEM_PATH.length || path[SYSTEM_PATH.length] === '/');
}

/** Returns the system znode at a path, if there is one. */
export function systemZnode(path: string): { readonly stat: Stat; readonly children: readonly string[] } | undefined {
  const children = CHILDREN.get(path);
  if (children === undefined) return undefined;
  const zxids = { czxid: ZXID_ZERO, mzxid: ZXID_ZERO, pzxid: ZXID_ZERO, ephemeralOwner: ZXID_ZERO };
  const counts = {
    version: 0,
    cversion: 0 - children.length,
    aversion: 0,
    dataLength: 0,
    numChildren: children.length,
  };
  return { stat: { ...zxids, ...counts, ctimeMs: 0, mtimeMs: 0 }, children };
}

/** Returns a stat as clients see it: that of the root counts `/zookeeper` as a child. */
export function visibleStat(path: string, stat: Stat, link: Link): Stat {
  if (path !== '/' || link.aclOf(SYSTEM_PATH) !== undefined) return stat;
  // ZooKeeper computes `cversion` as twice the creates minus the children, so a new root has -1.
  return { ...stat, cversion: (stat.cversion - 1) | 0, numChildren: stat.numChildren + 1 };
}
