/** What a caller may do. This only decides what the page offers: the server enforces the policy. */
import type { Identity } from '@zkl/client-sdk/web';
import { isWithin } from '../znode-paths.ts';

export type Rights = Pick<Identity, 'policyEnforced' | 'grants' | 'clusterRights'>;

export function allowsPath(
  { policyEnforced, grants }: Rights,
  right: 'read' | 'write' | 'admin',
  path: string,
): boolean {
  const allows = (allowed: string): boolean => allowed === right || allowed === 'admin';
  return !policyEnforced || grants.some((grant) => isWithin(path, grant.path) && grant.allow.some(allows));
}

export function allowsCluster({ policyEnforced, clusterRights }: Rights, right: 'observe' | 'operate'): boolean {
  return !policyEnforced || clusterRights.includes(right);
}

/** The topmost paths that the caller may read, sorted. */
export function readableRootsOf(rights: Rights): string[] {
  const candidates = new Set(['/', ...rights.grants.map(({ path }) => path)]);
  const paths = [...candidates].filter((path) => allowsPath(rights, 'read', path));
  return paths.filter((path) => !paths.some((other) => other !== path && isWithin(path, other))).sort();
}
