import type { ErrorCode } from '@zkl/wire';
import type { OperationsTicket, StreamWrite } from './stream-write.js';

/** An operation of a stream that was not answered yet. For `counted` see `countedKind`. */
export type StreamOperation =
  | StreamWrite
  | {
      /** Read, watch, cancel, progress, sync: done when all before it are. `bytes` hold it with its length. */
      readonly kind: 'other';
      readonly operationClass: number;
      readonly bytes: Uint8Array;
      /** The number of the barrier that must be passed first; 0 for none. */
      readonly barrier: number;
      readonly counted: number;
      readonly ticket: OperationsTicket;
    }
  /** It was refused as it came. */
  | {
      readonly kind: 'refused';
      readonly code: ErrorCode;
      readonly path?: string | undefined;
      readonly counted: number;
      readonly ticket: OperationsTicket;
    };
