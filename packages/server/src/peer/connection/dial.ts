import { connect, type LookupFunction, type Socket } from 'node:net';
import type { SecureContext } from 'node:tls';
import type { ServerId } from '@zkl/consensus';
import { explainTlsError, startTls } from './dial-tls.ts';
import { HANDSHAKE_FRAME_BYTES_MAX } from '../frames/frame.ts';
import { FrameSocket } from './frame-socket.ts';
import type { Purpose } from '../messages/handshake-codec.ts';
import { describeServer, dialHandshake, type LocalIdentity, type RemoteIdentity } from './handshake.ts';
import { PeerError, peerErrorOf, type PeerErrorCode } from '../peer-error.ts';
import type { ResolvedPeerLimits } from '../peer-limits.ts';

/**
 * The network address of a peer. A host name is resolved again for every connection, because a
 * server is identified by its id and its IP address may change.
 */
export interface PeerAddress {
  readonly host: string;
  readonly port: number;
  /** The DNS lookup to use if `host` is a name. Default: the lookup of `node:net`. */
  readonly lookup?: LookupFunction | undefined;
  /**
   * Replaces the TCP connect, for tests that use an in-memory network. The returned socket must
   * emit `connect` or `error`, like a `node:net` socket.
   */
  readonly connect?: (() => Socket) | undefined;
}

/** An outgoing peer connection that has completed the handshake. Reading from it is paused. */
export interface Dialled {
  readonly frames: FrameSocket;
  readonly remote: RemoteIdentity;
}

interface Dial {
  readonly peer: ServerId;
  readonly address: PeerAddress;
  readonly purpose: Purpose;
  readonly local: LocalIdentity;
  readonly limits: ResolvedPeerLimits;
  readonly signal: AbortSignal;
  readonly isQuery: boolean;
}

/**
 * Connects to a peer and performs the handshake. Rejects with a `PeerError`. Aborting `signal`
 * cancels the attempt immediately and closes the socket.
 *
 * @param isQuery - If true, only exchange handshake info, without establishing a lasting
 *   connection.
 */
export async function dialPeer(
  peer: ServerId,
  address: PeerAddress,
  purpose: Purpose,
  local: LocalIdentity,
  limits: ResolvedPeerLimits,
  signal: AbortSignal,
  isQuery = false,
): Promise<Dialled> {
  const dial: Dial = { peer, address, purpose, local, limits, signal, isQuery };
  const { tls } = local;
  if (tls === undefined) return performHandshake(await connectTo(dial), dial);
  try {
    return await performHandshake(await connectWithTls(dial, tls.context()), dial);
  } catch (error) {
    if (tls.isRequired || !isTlsFailure(error)) throw error;
    // Fall back to clear text within this call, because queries and snapshot transfers dial only
    // once.
    const dialled = await performHandshake(await connectTo(dial), dial).catch((inClearText: unknown) => {
      throw isTlsFailure(inClearText) ? error : inClearText;
    });
    tls.onClearText(peer, error);
    return dialled;
  }
}

function isTlsFailure(error: unknown): error is PeerError {
  return error instanceof PeerError && error.code === 'TLS_FAILED';
}

async function performHandshake(
  socket: Socket,
  { peer, purpose, local, limits, signal, isQuery }: Dial,
): Promise<Dialled> {
  const frames = new FrameSocket(socket, {
    frameBytesMax: HANDSHAKE_FRAME_BYTES_MAX,
    bufferedBytesMax: limits.bufferedBytesMax,
  });
  const onAbort = (): void => frames.close(new PeerError('LINK_CLOSED', 'the peer handshake was cancelled'));
  signal.addEventListener('abort', onAbort);
  const timer = setTimeout(() => {
    frames.close(
      new PeerError(
        'HANDSHAKE_TIMEOUT',
        `${describeServer(peer)} at ${frames.remote} did not complete the handshake within ${limits.handshakeTimeoutMs} ms`,
      ),
    );
  }, limits.handshakeTimeoutMs);
  try {
    const remote = await dialHandshake(frames, local, peer, purpose, isQuery);
    frames.frameBytesMax = limits.frameBytesMax;
    return { frames, remote };
  } catch (error) {
    const peerError = peerErrorOf(error, 'MALFORMED_FRAME');
    frames.close(peerError);
    throw peerError;
  } finally {
    clearTimeout(timer);
    signal.removeEventListener('abort', onAbort);
  }
}

function connectTo(dial: Dial): Promise<Socket> {
  const { address, limits } = dial;
  const { host, port, lookup } = address;
  const socket = address.connect?.() ?? connect({ host, port, lookup, noDelay: true });
  return whenOpen(socket, 'connect', limits.connectTimeoutMs, dial);
}

async function connectWithTls(dial: Dial, context: SecureContext): Promise<Socket> {
  const secure = startTls(await connectTo(dial), dial.address.host, context);
  return whenOpen(secure, 'secureConnect', dial.limits.handshakeTimeoutMs, dial);
}

function whenOpen(socket: Socket, event: 'connect' | 'secureConnect', timeoutMs: number, dial: Dial): Promise<Socket> {
  const { peer, address, signal } = dial;
  return new Promise((resolve, reject) => {
    const where = `${describeServer(peer)} at ${address.host}:${address.port}`;
    const fail = (detail: string, cause?: unknown, code: PeerErrorCode = 'CONNECT_FAILED'): void => {
      finish();
      socket.on('error', () => undefined);
      socket.destroy();
      reject(new PeerError(code, `cannot reach ${where}: ${detail}`, { cause }));
    };
    const onConnect = (): void => {
      finish();
      resolve(socket);
    };
    const onError = (error: NodeJS.ErrnoException): void =>
      event === 'connect'
        ? fail(error.code ?? error.message, error)
        : fail(`TLS failed: ${explainTlsError(error)}`, error, 'TLS_FAILED');
    const onClose = (): void => onError(Object.assign(new Error('the connection was closed'), { code: 'ECONNRESET' }));
    const onAbort = (): void => fail('the connection attempt was cancelled');
    const timer = setTimeout(() => fail(`no response within ${timeoutMs} ms`), timeoutMs);
    const finish = (): void => {
      clearTimeout(timer);
      signal.removeEventListener('abort', onAbort);
      socket.off(event, onConnect);
      socket.off('error', onError);
      socket.off('close', onClose);
    };
    socket.on(event, onConnect);
    socket.on('error', onError);
    if (event === 'secureConnect') socket.on('close', onClose);
    signal.addEventListener('abort', onAbort);
    if (signal.aborted) onAbort();
  });
}
