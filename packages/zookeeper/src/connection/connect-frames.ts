// The first frame in each direction.
import { compareZxids, ZXID_ZERO } from '@zkl/wire';
import type { AttachedSession, ConnectRequest } from '../host-interface.ts';
import type { JuteReader, JuteWriter } from '../jute.ts';
import type { Runtime } from '../runtime.ts';

/** The size limit of a connect request. */
export const CONNECT_BYTES_MAX = 255;
const PROTOCOL_VERSION = 0;
const PASSWORD_BYTES = 16;

/** A connect request as it was received. */
export interface ReceivedConnectRequest extends ConnectRequest {
  /** Clients from before ZooKeeper 3.4 omit this field, and fail if the response has it. */
  readonly hasReadOnlyField: boolean;
}

/** Decodes a connect request, and draws the password of a new session. Throws `JuteError`. */
export function decodeConnectRequest(frame: JuteReader, runtime: Runtime): ReceivedConnectRequest {
  frame.int();
  const lastSeen = frame.zxid();
  const timeoutMs = Math.max(1, frame.int());
  const id = frame.zxid();
  const password = frame.buffer();
  const isNew = compareZxids(id, ZXID_ZERO) === 0;
  const secret = isNew ? runtime.randomBytes(PASSWORD_BYTES) : Uint8Array.from(password ?? []);
  return { session: isNew ? undefined : id, secret, timeoutMs, lastSeen, hasReadOnlyField: frame.left > 0 };
}

/** Writes a connect response. Without `attached`, it tells the client that its session expired. */
export function writeConnectResponse(
  request: ReceivedConnectRequest,
  attached: AttachedSession | undefined,
  out: JuteWriter,
): void {
  const start = out.beginFrame();
  out.int(PROTOCOL_VERSION).int(attached?.timeoutMs ?? 0);
  out.zxid(attached?.session ?? ZXID_ZERO);
  out.buffer(attached === undefined ? new Uint8Array(PASSWORD_BYTES) : request.secret);
  if (request.hasReadOnlyField) out.bool(false);
  out.endFrame(start);
}
