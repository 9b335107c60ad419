import { AuthService, type WhoAmIResponse } from '@zkl/protocol/lean';
import type { Caller } from '../../../engine/caller.ts';

/** How long the request may delay the reads that follow it, in milliseconds. */
const REQUEST_MS = 500;

/** What a server's policy lets a caller read. */
export interface ReadGrants {
  readonly isEnforced: boolean;
  /** Whether a grant covers this path of the application, and so its whole subtree. */
  covers(path: string): boolean;
}

/** Undefined if there is no policy, or no response. Never rejects. */
export function readGrantsOf(caller: Caller): Promise<ReadGrants | undefined> {
  const result = ({ policyDigest, policyEnforced, grants }: WhoAmIResponse): ReadGrants | undefined => {
    if (policyDigest === '') return undefined;
    const readable = grants.filter(({ allow }) => allow.includes('read') || allow.includes('admin'));
    const roots = new Set(readable.map(({ path }) => path));
    return { isEnforced: policyEnforced, covers: (path) => hasRootOf(roots, caller.rooted(path)) };
  };
  const question = { method: AuthService.method.whoAmI, isNew: true, result };
  return caller.clusterAccess.askLeader(question, { timeoutMs: REQUEST_MS }).catch(() => undefined);
}

function hasRootOf(roots: ReadonlySet<string>, path: string): boolean {
  if (roots.has('/')) return true;
  for (let end = path.length; end > 0; end = path.lastIndexOf('/', end - 1))
    if (roots.has(path.slice(0, end))) return true;
  return false;
}
