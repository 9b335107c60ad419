import { encodeAcl } from './acl-codec.ts';
import { isOpenAcl, OPEN_ACL, type Acl, type AclEntry, type AuthId } from './acl.ts';
import { parseNetwork } from './ip-network.ts';
import { ACL_BYTES_MAX, ACL_ENTRIES_MAX } from '../limits.ts';

/** Whether an entry has a supported scheme, and an id that is well-formed for that scheme. */
export function isValidAclEntry({ scheme, id }: AuthId): boolean {
  switch (scheme) {
    case 'world':
      return id === 'anyone';
    case 'digest':
      return /^[^:]*:[^:]+$/.test(id);
    case 'ip':
      return parseNetwork(id) !== undefined;
    case 'x509':
      return id.indexOf('=') > 0;
    default:
      return false;
  }
}

/**
 * Removes duplicates from the entries that a client sent. Returns undefined if there are none, if
 * one is invalid, or if they exceed a limit.
 */
export function normalizeAcl(entries: readonly AclEntry[]): Acl | undefined {
  const unique = new Map<string, AclEntry>();
  for (const entry of entries) {
    unique.set(`${entry.permissions}:${entry.scheme}:${entry.id}`, entry);
    if (unique.size > ACL_ENTRIES_MAX || !isValidAclEntry(entry)) return undefined;
  }
  const acl = [...unique.values()];
  if (isOpenAcl(acl)) return OPEN_ACL;
  return acl.length > 0 && encodeAcl(acl).length <= ACL_BYTES_MAX ? acl : undefined;
}
