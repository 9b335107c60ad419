import { type Layout, NEVER, parentOf } from '../internal/znode-layout.js';

/** These follow the barrier's path: the parent of its participants, and the start of a round. */
export const MEMBERS = '/members';
export const OPEN = '/open';

/** An old `open` would let the participants start alone. */
export const doubleBarrierLayout: Layout = (path, { container, data }, mark) => {
  if (container === true && !data?.length && path.endsWith(MEMBERS)) mark(parentOf(path) + OPEN, NEVER);
};
