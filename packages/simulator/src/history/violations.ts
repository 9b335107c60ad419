/**
 * The properties that a history can violate.
 *
 * - `linearizable`: no order of the calls explains the responses.
 * - `zxid-order`: a response differs from a replay of the calls in zxid order.
 * - `real-time`: the zxid order contradicts real time.
 * - `unique-zxid`: two writes have the same zxid.
 * - `exactly-once`: one write is seen at two zxids.
 * - `phantom`: a write that was reported as failed is visible.
 * - `fifo`: a client's calls took effect out of order, or it saw an older state than before.
 * - `reads-at-least`: a read returned an older state than it asked for.
 * - `watch-order`, `watch-slice`: a watch went backwards, or delivered wrong or missing events.
 * - `session`: the cluster ended a session before its client did, or it wrote after its end.
 * - `holder`, `token`: a lock had too many holders, or a fencing token did not increase.
 * - `digest`: two servers have different states at the same zxid.
 */
export type HistoryProperty =
  | 'linearizable'
  | 'zxid-order'
  | 'real-time'
  | 'unique-zxid'
  | 'exactly-once'
  | 'phantom'
  | 'fifo'
  | 'reads-at-least'
  | 'watch-order'
  | 'watch-slice'
  | 'session'
  | 'holder'
  | 'token'
  | 'digest';

/** A violation of a property. The message includes the records that show it. */
export interface HistoryFault {
  readonly property: HistoryProperty;
  readonly message: string;
}
