/**
 * ZooKeeper's access control lists (ACLs). The state machine checks writes with `aclPermissions`,
 * and the ZooKeeper front end checks reads and events with the same function.
 */

import { isInNetwork, parseNetwork, parseSocketAddress, type Address } from './ip-network.ts';

export const PERMISSION_READ = 1;
export const PERMISSION_WRITE = 2;
export const PERMISSION_CREATE = 4;
export const PERMISSION_DELETE = 8;
export const PERMISSION_ADMIN = 16;
export const PERMISSION_ALL = 31;

/** An identity of a connection, such as `{ scheme: 'ip', id: '10.0.0.7' }`. */
export interface AuthId {
  readonly scheme: string;
  readonly id: string;
}

/** Grants permissions to the connections whose auth IDs match this scheme and id. */
export interface AclEntry extends AuthId {
  /** An int32 of `PERMISSION_` bits. Other bits are stored, and grant nothing. */
  readonly permissions: number;
}

/** 1 to ACL_ENTRIES_MAX entries. */
export type Acl = readonly AclEntry[];

/** Allows everything to everyone. A znode has this ACL by default, and it takes no storage. */
export const OPEN_ACL: Acl = [{ permissions: 31, scheme: 'world', id: 'anyone' }];

/** The auth ID of an administrator, which has all permissions under every ACL. */
export const SUPER_AUTH_ID: AuthId = { scheme: 'super', id: '' };

/** Whether an ACL equals OPEN_ACL. */
export function isOpenAcl(acl: Acl): boolean {
  return acl.length === 1 && acl[0]!.permissions === PERMISSION_ALL && isAnyone(acl[0]!);
}

/**
 * The permissions that an ACL grants to a connection with these auth IDs. Replicas apply the log
 * with this function, so changing any of its results needs a new feature level.
 */
export function aclPermissions(acl: Acl, authIds: readonly AuthId[]): number {
  if (authIds.some(({ scheme }) => scheme === SUPER_AUTH_ID.scheme)) return PERMISSION_ALL;
  let addresses: readonly Address[] | undefined;
  const matches = (entry: AclEntry): boolean => {
    if (entry.scheme !== 'ip') return authIds.some(({ scheme, id }) => scheme === entry.scheme && id === entry.id);
    addresses ??= authIds
      .map(({ scheme, id }) => (scheme === 'ip' ? parseSocketAddress(id) : undefined))
      .filter((address) => address !== undefined);
    const network = parseNetwork(entry.id);
    return network !== undefined && addresses.some((address) => isInNetwork(address, network));
  };
  let granted = 0;
  for (const entry of acl) {
    const added = entry.permissions & PERMISSION_ALL & ~granted;
    if (added !== 0 && (isAnyone(entry) || matches(entry))) granted |= added;
  }
  return granted;
}

function isAnyone({ scheme, id }: AuthId): boolean {
  return scheme === 'world' && id === 'anyone';
}
