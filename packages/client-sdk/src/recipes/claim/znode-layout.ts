import type { KeepLatest, Layout } from '../internal/znode-layout.ts';

/** Nothing tells a claim from the application's own TTL znodes, so this is the policy of all. */
const TTL_ZNODE: KeepLatest = {
  kind: 'latest',
  value: 'fixed',
  ifForgotten: 'earlier',
  attributionOf({ type, before, isExpiry, extent }, { isEarlier, isNamed }) {
    // An overwrite looks like the takeover of a lease, which must not return to its last owner.
    if (type === 'set') return !isEarlier ? 'recipe' : isNamed ? 'other' : 'unknown';
    if (type === 'created' || isExpiry || extent === 'parent') return undefined;
    // A lease names its owner, who deletes it. A claim is empty by default, and only expires.
    return !isEarlier && extent === 'alone' && before?.length ? 'presumed' : 'unknown';
  },
};

export const claimLayout: Layout = (path, { ttlMs }, mark) => {
  if (ttlMs !== undefined) mark(path, TTL_ZNODE);
};
