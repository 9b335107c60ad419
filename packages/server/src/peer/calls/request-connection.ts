/**
 * A request connection carries one member request and its reply. It has its own connection because
 * the sender may have no id yet, and the leader may be a server that the sender does not know.
 */

import { formatAddress, parseAddress, type MemberAddress } from '../../options/parse-member-addresses.ts';
import type { Dialled } from '../connection/dial.ts';
import { FRAME } from '../frames/frame.ts';
import type { FrameCursor } from '../frames/frame-cursor.ts';
import type { FrameSocket } from '../connection/frame-socket.ts';
import { expect } from '../connection/handshake.ts';
import { NO_LEADER, type LeaderReply, type MemberReply, type MemberRequest } from '../messages/member-request.ts';
import {
  decodeMemberReply,
  decodeMemberRequest,
  encodeMemberReply,
  encodeMemberRequest,
} from '../messages/member-request-codec.ts';
import { isMisconfiguration, PeerError, peerErrorOf } from '../peer-error.ts';

const REDIRECTS_MAX = 3;
const FRAME_BYTES_MAX = 16 * 1024;

/** When to give up on a request connection. */
interface RequestLimits {
  readonly timeoutMs: number;
  readonly signal: AbortSignal;
}

/**
 * Tries each address once and follows redirects, until a server decides the request. Never rejects.
 */
export async function askLeader(
  addresses: readonly MemberAddress[],
  request: MemberRequest,
  dial: (address: MemberAddress) => Promise<Dialled>,
  limits: RequestLimits,
): Promise<LeaderReply> {
  let retry: LeaderReply | undefined;
  const failures: PeerError[] = [];
  for (const address of addresses) {
    try {
      const reply = await askAt(address, request, dial, limits);
      if (reply.kind !== 'retry') return reply;
      // The leader is asked first if it is known. A server without one must not replace its reason.
      if (retry?.kind !== 'retry' || retry.message === NO_LEADER) retry = reply;
    } catch (error) {
      failures.push(peerErrorOf(error, 'MALFORMED_FRAME'));
    }
  }
  if (retry !== undefined) return retry;
  const lasting = failures.filter(({ code }) => isMisconfiguration(code));
  const failure = lasting[0] ?? failures[0];
  if (failure === undefined) return { kind: 'retry', message: 'no other server is known' };
  const { code, message } = failure;
  // A server that joins may have a wrong address. For a member, no single address is the cause.
  if (lasting.length === 0 && request.kind !== 'announce') return { kind: 'retry', message: NO_LEADER };
  if (lasting.length < failures.length) return { kind: 'retry', message };
  return { kind: 'refused', code: code === 'VERSION_MISMATCH' ? 'UNIMPLEMENTED' : 'BAD_ARGUMENTS', message };
}

/** Rejects only if the request has certainly had no effect. */
async function askAt(
  first: MemberAddress,
  request: MemberRequest,
  dial: (address: MemberAddress) => Promise<Dialled>,
  limits: RequestLimits,
): Promise<LeaderReply> {
  let address = first;
  for (let redirects = 0; redirects <= REDIRECTS_MAX; redirects++) {
    const { frames } = await dial(address).catch((error: unknown) => {
      if (!(error instanceof PeerError) || error.code !== 'BAD_PROOF') throw error;
      const reason = `the server at ${formatAddress(address)} has a different peer secret, or none`;
      throw new PeerError(error.code, `${reason} (${error.message})`, { cause: error });
    });
    limit(frames, limits);
    frames.write([encodeMemberRequest(request)]);
    const reply = await read(frames, FRAME.memberReply, decodeMemberReply);
    frames.close(completed());
    if (reply instanceof PeerError)
      return { kind: 'unknown', message: `the server at ${formatAddress(address)} did not reply: ${reply.message}` };
    if (reply.kind !== 'redirect') return reply;
    address = parseAddress(reply.address);
  }
  return { kind: 'retry', message: 'the servers do not agree on a leader yet' };
}

/** Reads the request of an accepted connection and sends the reply. Resolves when it is closed. */
export async function serveRequest(
  frames: FrameSocket,
  handle: (request: MemberRequest, reply: (reply: MemberReply) => void) => void,
  limits: RequestLimits,
): Promise<void> {
  limit(frames, limits);
  const request = await read(frames, FRAME.memberRequest, decodeMemberRequest);
  if (request instanceof PeerError) frames.refuse(request);
  else {
    // Keep reading, because a paused socket does not notice that the caller has closed it.
    frames.read(() => frames.refuse(new PeerError('MALFORMED_FRAME', 'a request connection carries only one request')));
    handle(request, (reply) => {
      if (frames.error === undefined) frames.write([encodeMemberReply(reply)]);
      frames.end(completed());
    });
  }
  await frames.whenClosed();
}

async function read<T>(frames: FrameSocket, kind: number, decode: (cursor: FrameCursor) => T): Promise<T | PeerError> {
  try {
    return decode(expect(await frames.nextFrame(), kind));
  } catch (error) {
    return peerErrorOf(error, 'MALFORMED_FRAME');
  }
}

function limit(frames: FrameSocket, { timeoutMs, signal }: RequestLimits): void {
  frames.frameBytesMax = FRAME_BYTES_MAX;
  const cancel = (): void => frames.close(new PeerError('LINK_CLOSED', 'the request timed out or was cancelled'));
  const timer = setTimeout(cancel, signal.aborted ? 0 : timeoutMs);
  signal.addEventListener('abort', cancel);
  frames.onClosed(() => {
    clearTimeout(timer);
    signal.removeEventListener('abort', cancel);
  });
}

function completed(): PeerError {
  return new PeerError('LINK_CLOSED', 'the request is complete, so the connection is closed');
}
