import type { ByteWriter } from '@zkl/wire';
import type { ClientSocket, Host } from '../host-interface.ts';
import type { FrontEndLimits } from '../limits.ts';
import type { Counters } from '../stats.ts';
import type { ThrottledLog } from '../throttled-log.ts';
import type { WatchTable } from '../watches/watch-table.ts';
import type { OvertakeLimit } from './delivery-queue-bypass-limit.ts';

/** What the connections of one front end share. */
export interface SharedState {
  readonly host: Omit<Host, 'link' | 'status'>;
  readonly limits: FrontEndLimits;
  readonly counters: Counters;
  readonly log: ThrottledLog;
  readonly watches: WatchTable;
  readonly overtakes: OvertakeLimit;
  /** Scratch space for encoding writes. Each use ends within one synchronous call. */
  readonly operations: ByteWriter;
  /** The connection of this socket has closed, and leaves the socket to the front end. */
  onClosed(socket: ClientSocket): void;
}
