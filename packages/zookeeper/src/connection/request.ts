import type { ReadSteps } from '@zkl/state-machine';
import type { Reply, Zxid } from '@zkl/wire';
import { JuteError, type JuteReader } from '../jute.ts';
import type { ClientContext, Read, Response } from '../operations/client-context.ts';
import { decodeRead } from '../operations/reads.ts';
import { decodeWrite, type Write } from '../operations/writes.ts';
import { ERROR, OP } from '../protocol.ts';
import type { PendingEvents } from '../watches/encoded-event-buffer.ts';

/** A decoded operation or path takes up to 20 times its encoded size. */
const PART_BYTES = 256;
/** The limit on the number of requests covers this many parts of each. */
const PARTS_FREE = 16;

/** A request, from its arrival until its response is in the connection's output. */
export class Request {
  readonly xid: number;
  readonly op: number;
  readonly arrivedAtMs: number;
  /** The memory that the request holds, approximately. */
  bytes: number;
  /** Increases with each request of the connection. */
  sequence = 0;
  /** Set for a read that has not run yet. */
  read: Read | undefined;
  /** Set for a large read that has begun. */
  steps: ReadSteps<Response> | undefined;
  /** For a write: the last large read before it, which cannot run at an ordering barrier. */
  largeRead: Request | undefined;
  /** For a read that ran at a barrier: the size of its response, and the events after it. */
  heldBytes = 0;
  heldEvents: PendingEvents[] | undefined;
  /** For such a read: the last zxid applied when it ran. */
  readZxid: Zxid | undefined;
  write: Write | undefined;
  /** The sequence number of the last read before this request, or 0. */
  lastReadSequence = 0;
  removeBarrier: (() => void) | undefined;
  /** Set once the link has replied to a write. */
  reply: Reply | undefined;
  /** Set for a sync. */
  syncPath: string | undefined;
  /** Set once the response is known, unless it comes from `reply` or `read`. */
  response: Response | undefined;

  constructor(xid: number, op: number, bytes: number, arrivedAtMs: number) {
    this.xid = xid;
    this.op = op;
    this.bytes = bytes;
    this.arrivedAtMs = arrivedAtMs;
  }
}

/** Decodes the body of any request but ping and auth, and makes it a read, write or response. */
export function decodeBody(request: Request, body: JuteReader, client: ClientContext): void {
  const { op } = request;
  try {
    if (op === OP.sync) return void (request.syncPath = body.text());
    request.read = decodeRead(op, body);
    if (request.read !== undefined) return void (request.bytes += bytesOfParts(request.read.parts));
    const write = decodeWrite(op, body, client);
    if (typeof write === 'object') {
      request.write = write;
      request.bytes += write.aclBytes + bytesOfParts(write.multi?.ops.length);
    } else request.response = write ?? unsupported(op);
  } catch (error) {
    if (!(error instanceof JuteError)) throw error;
    request.response = ERROR.marshallingError;
  }
}

function bytesOfParts(count = 0): number {
  return PART_BYTES * Math.max(0, count - PARTS_FREE);
}

function unsupported(op: number): number {
  if (op === OP.reconfig) return ERROR.reconfigDisabled;
  return op === OP.sasl ? ERROR.authFailed : ERROR.unimplemented;
}
