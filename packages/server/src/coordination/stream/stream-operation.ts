import type { ErrorCode } from '@zkl/wire';
import type { OperationsTicket, StreamWrite } from './stream-write.ts';

/** An operation that waits for its reply in a stream's queue. `counted` is its metrics index. */
export type StreamOperation =
  | StreamWrite
  | {
      /**
       * Any request but a write, such as a read or a watch. It runs when all earlier operations
       * have completed. `bytes` holds its encoding, including the length prefix.
       */
      readonly kind: 'other';
      readonly operationClass: number;
      readonly bytes: Uint8Array;
      /**
       * The number of the read barrier that must pass before this operation runs, or 0 for none.
       */
      readonly barrier: number;
      readonly counted: number;
      readonly ticket: OperationsTicket;
    }
  /** An operation that was rejected on arrival. It is queued so that its error is sent in order. */
  | {
      readonly kind: 'refused';
      readonly code: ErrorCode;
      readonly path?: string | undefined;
      readonly counted: number;
      readonly ticket: OperationsTicket;
    };
