/**
 * A policy that gives the benchmark's client a grant for its subtree and one for each of its
 * znodes, so that every write looks up its path among them.
 */
export function policyWith(grants: number, pathOf = (index: number): string => `/bench/node-${index}`): string {
  const ofZnodes = Array.from({ length: grants - 1 }, (_, index) => pathOf(index));
  // JSON is valid YAML.
  return JSON.stringify({
    callers: { ops: { certificate: 'zkl:ops' } },
    grants: ['/bench', ...ofZnodes].map((path) => ({ to: 'ops', path, allow: ['read', 'write'] })),
    cluster: [{ to: 'ops', allow: ['operate'] }],
  });
}
