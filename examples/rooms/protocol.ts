/** The JSON that clients and instances exchange over a WebSocket. */

export interface Message {
  /** Chosen by the sender, and kept for its retries. A room stores it once. */
  readonly id: string;
  readonly text: string;
}

export interface Request extends Message {
  readonly room: string;
  /** Asks for the texts of the messages after this position. */
  readonly after?: number | undefined;
  readonly isForwarded?: boolean;
}

/** The message is saved. */
export interface Acknowledgement {
  /** The first message of a room has the position 1. */
  readonly position: number;
  readonly texts: readonly string[];
  readonly owner: string;
  readonly token: string;
}

/** The message may or may not be saved. */
export interface Failure {
  readonly error: string;
  /** Whether to send the same request again, to any instance. */
  readonly canRetry: boolean;
}

export type Reply = Acknowledgement | Failure;

/** A request or its reply, with the number that pairs them on a socket. */
export interface Frame<Body> {
  readonly call: number;
  readonly body: Body;
}

/** A request that no retry can make succeed. */
export class InvalidRequest extends Error {}

const MESSAGE_BYTES_MAX = 1_000;

export function checkRequest(body: unknown): Request {
  const { room, id, text, after, isForwarded } = Object(body) as Request;
  // The name becomes part of znode paths, and store.ts does not encode it.
  if (typeof room !== 'string' || !/^[\w-]{1,64}$/.test(room))
    throw new InvalidRequest('room must be 1 to 64 letters, digits, - or _');
  if (typeof id !== 'string' || typeof text !== 'string')
    throw new InvalidRequest('id and text must be strings');
  if (Buffer.byteLength(JSON.stringify({ id, text })) > MESSAGE_BYTES_MAX)
    throw new InvalidRequest(`a message may have ${MESSAGE_BYTES_MAX} bytes`);
  if (after !== undefined && !(Number.isSafeInteger(after) && after >= 0))
    throw new InvalidRequest('after must be a position, or 0');
  return { room, id, text, after, isForwarded: isForwarded === true };
}
