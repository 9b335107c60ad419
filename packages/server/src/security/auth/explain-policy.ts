import { Caller, type Grant } from './caller.ts';
import type { Policy } from './policy.ts';
import { CLUSTER_RIGHT_NAMES, EXISTS, PATH_RIGHT_NAMES, PATH_RIGHTS, READ } from './rights.ts';

/**
 * The output of `policy explain`: for each right, whether the caller has it at `path`, and which
 * policy lines grant it.
 */
export function explain(policy: Policy, name: string, path: string): string[] {
  const caller = policy.caller(name);
  const groups = caller.groups.length === 0 ? '' : ` (in ${caller.groups.join(', ')})`;
  // Evaluate each grant on its own with the code that checks real calls, so that the explanation
  // cannot differ from the behaviour.
  const hasZooKeeper = policy.content.grants.some(({ allow }) => allow.includes('zookeeper'));
  const atPath = PATH_RIGHT_NAMES.filter((right) => right !== 'zookeeper' || hasZooKeeper).map((right) => {
    const isZooKeeper = right === 'zookeeper';
    const grants = caller.grants.filter(({ allow }) => !isZooKeeper || allow.includes(right));
    const giving = grants.filter((one) => new Caller(name, [], [one], [], isZooKeeper).mayAt(PATH_RIGHTS[right], path));
    return verdict(right, giving);
  });
  if (caller.mayAt(EXISTS, path) && !caller.mayAt(READ, path)) {
    atPath.push('  The caller may check whether this znode exists, because it has a grant below it.');
  }
  const ofCluster = CLUSTER_RIGHT_NAMES.map((right) =>
    verdict(
      right,
      caller.cluster.filter((grant) => new Caller(name, [], [], [grant]).meets(right)),
    ),
  );
  return [`${name}${groups} at ${path}:`, ...atPath, 'in the cluster:', ...ofCluster];
}

function verdict(right: string, grants: readonly (Grant<string> & { readonly path?: string })[]): string {
  const lines = grants.map(
    ({ line, to, allow, path }) =>
      `line ${line} (${allow.join(', ')}${path === undefined ? '' : ` at ${path}`} to ${to})`,
  );
  return `  ${right.padEnd(8)} ${lines.length === 0 ? 'no' : `yes, by ${lines.join(' and ')}`}`;
}

const ENTRIES_MANY = 2_000;
const LARGE =
  'a server stalls while it loads such a large policy, which may cause an election: use groups to shorten it';

/** Finds settings in a policy that are valid but rarely intended. */
export function policyWarnings(policy: Policy): string[] {
  const { enforce, callers, grants } = policy.content;
  const anyone = policy.caller('anyone');
  const wide = [
    ...anyone.grants.filter(({ allow }) => allow.some((right) => right !== 'read' && right !== 'zookeeper')),
    ...anyone.cluster.filter(({ allow }) => allow.includes('operate')),
  ];
  return [
    ...(enforce ? [] : ['with "enforce: false" no call is rejected']),
    ...(callers.size + grants.length > ENTRIES_MANY ? [LARGE] : []),
    ...wide.map(({ line, allow }) => `line ${line} gives ${allow.join(', ')} to clients without credentials`),
    ...anyone.grants
      .filter(({ allow, path }) => allow.includes('zookeeper') && path !== '/zookeeper')
      .map(
        ({ line, path }) =>
          `line ${line} opens every znode without an ACL at or below ${path} to ZooKeeper clients without credentials`,
      ),
    ...[...callers]
      .filter((name) => !policy.caller(name).asZooKeeper.meets('any grant'))
      .map((name) => `${name} has no grant`),
  ];
}
