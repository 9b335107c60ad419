import { decodeText } from '../../engine/codec/znode-data.ts';
import { type Layout, NEVER, parentOf } from '../internal/znode-layout.ts';

/** These follow the barrier's path: the parent of its participants, and the start of a round. */
export const MEMBERS = '/members';
export const OPEN = '/open';
/** Created and deleted in one write, to wake all participants. */
export const CALL = '/call';
/** The queue of those who wait for the end of a round. */
export const WAITING = '/waiting';

/** The name prefix of a participant's entry. */
export const PREFIX = 'member-';
/** The data of an entry, and of `open`. An entry of 0.14, and a round with one, have none. */
export const MARK = 'admits';

/** An old `open` would let the participants start alone. */
export const doubleBarrierLayout: Layout = (path, { container, data }, mark) => {
  if (container === true && !data?.length && path.endsWith(MEMBERS)) mark(parentOf(path) + OPEN, NEVER);
  if (path.endsWith(OPEN) && decodeText(data ?? null) === MARK) mark(path, NEVER);
};
