import type { Socket } from 'node:net';
import type { TLSSocket } from 'node:tls';
import { CALL_MAGIC } from '@zkl/wire';
import { PEER_MAGIC } from '../../peer/frames/peer-magic.ts';
import { ALPN_NEEDED, inHttp1, inHttp2, inPeerFrame, type Rejection } from './encode-connection-rejection.ts';

type Bytes = string | Uint8Array;
type Speaker = 'client' | 'server';
type TlsRole = 'allowed' | 'handshake';

/** Serves the connections of one protocol. */
export interface ProtocolHandler {
  /** Takes over a paused socket. `head` holds all bytes read so far, including the signature. */
  accept(socket: Socket, head: Buffer): void;
  /**
   * Writes the reason for a refusal in the protocol's own format. The port then closes the socket.
   *
   * @param limitMessage - Replaces the usual message of `TOO_MANY_CONNECTIONS`.
   */
  refuse?(socket: Socket, why: 'TOO_MANY_CONNECTIONS' | Rejection, limitMessage?: string): void;
  /**
   * Drains all connections: each rejects new calls and closes once its running calls have finished.
   */
  closeAll?(): void;
  /** Stops the handler's timers. Called when the port has closed or has failed to listen. */
  stop?(): void;
}

/** One entry of the port's protocol table: how to recognise a protocol, and the rules for it. */
export interface Protocol {
  readonly name: string;
  readonly handler: ProtocolHandler;
  /** A connection speaks this protocol if it starts with any of these byte sequences. */
  readonly signatures: readonly Buffer[];
  /** True if a few CR and LF bytes may precede the signature. */
  readonly skipsLineBreaks?: boolean;
  /**
   * Selects the TLS settings. Servers may also use the reserved connection slots, and are not
   * drained.
   */
  readonly spokenBy: Speaker;
  /**
   * `allowed`: may also be spoken within TLS. `handshake`: the entry is the start of TLS itself.
   */
  readonly tls: TlsRole;
  /** Returns why this protocol cannot be served on an established TLS connection, if it cannot. */
  checkTls?(socket: TLSSocket): Rejection | undefined;
}

/** The handlers that the port plugs into its protocol table. */
export interface ProtocolHandlers {
  readonly http1: ProtocolHandler;
  readonly http2: ProtocolHandler;
  readonly direct: ProtocolHandler | undefined;
  readonly peer: ProtocolHandler['accept'];
  readonly zookeeper: ProtocolHandler['accept'];
  /** Runs the TLS handshake that starts with `hello`, then looks up the protocol within it. */
  readonly startTls: (spokenBy: Speaker, socket: Socket, hello: Buffer) => void;
}

const HTTP_METHODS = ['GET ', 'HEAD ', 'POST ', 'PUT ', 'DELETE ', 'CONNECT ', 'OPTIONS ', 'TRACE ', 'PATCH '];

/** The length of a ZooKeeper connect request, which is below 256, and the four-letter words. */
const ZOOKEEPER_STARTS = ['\0\0\0', 'ruok', 'isro', 'srvr', 'stat', 'mntr', 'conf', 'envi'];

/**
 * The first bytes of a TLS handshake of any version. After the peer magic they are unambiguous:
 * read as a frame length, they give a length that no cleartext peer hello has.
 */
const TLS_HELLO = Buffer.from([0x16, 0x03]);

/** The response to an HTTP/1.1 client that exceeds the connection limits. */
const OVERLOADED = 'HTTP/1.1 503 Service Unavailable\r\nconnection: close\r\ncontent-length: 0\r\n\r\n';

/**
 * Lists the protocols of the port. The first match wins, so a signature must come before any
 * signature that is a prefix of it.
 */
export function protocolTable({ http1, http2, direct, peer, zookeeper, startTls }: ProtocolHandlers): Protocol[] {
  const peerTls: ProtocolHandler = { accept: (raw, head) => startTls('server', raw, head.subarray(PEER_MAGIC.length)) };
  const http1Handler = { ...http1, refuse: refuseWith(inHttp1, OVERLOADED) };
  const http2Handler = { ...http2, refuse: refuseWith(inHttp2) };
  const checkTls: Protocol['checkTls'] = (socket) => (socket.alpnProtocol === 'h2' ? undefined : ALPN_NEEDED);
  return [
    entry('peer-tls', [Buffer.concat([PEER_MAGIC, TLS_HELLO])], 'server', 'handshake', peerTls),
    entry('peer', [PEER_MAGIC], 'server', 'allowed', { accept: peer, refuse: refuseWith(inPeerFrame) }),
    entry('tls', [TLS_HELLO], 'client', 'handshake', { accept: (raw, head) => startTls('client', raw, head) }),
    { ...entry('http1', HTTP_METHODS, 'client', 'allowed', http1Handler), skipsLineBreaks: true },
    { ...entry('http2', ['PRI '], 'client', 'allowed', http2Handler), checkTls },
    entry('zookeeper', ZOOKEEPER_STARTS, 'client', 'allowed', { accept: zookeeper }),
    ...(direct === undefined ? [] : [entry('direct', [CALL_MAGIC], 'client', 'allowed', direct)]),
  ];
}

function entry(name: string, starts: Bytes[], spokenBy: Speaker, tls: TlsRole, handler: ProtocolHandler): Protocol {
  return { name, signatures: starts.map((bytes) => Buffer.from(bytes)), spokenBy, tls, handler };
}

/**
 * Builds a handler's `refuse`. Without `overloaded`, a connection over the limits is closed
 * silently.
 */
function refuseWith(encode: (why: Rejection) => Bytes, overloaded?: Bytes): NonNullable<ProtocolHandler['refuse']> {
  return (socket, why) =>
    typeof why === 'string' ? overloaded && socket.write(overloaded) : socket.write(encode(why));
}
