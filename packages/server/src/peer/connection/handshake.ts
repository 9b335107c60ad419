import { createHmac, randomBytes, timingSafeEqual } from 'node:crypto';
import type { ServerId } from '@zkl/consensus';
import type { HandshakeInfo } from '../messages/handshake-info.ts';
import { PEER_MAGIC } from '../frames/peer-magic.ts';
import { decodeHandshakeInfo, encodeHandshakeInfo, type HandshakeInfoKey } from '../messages/handshake-info-codec.ts';
import { FRAME } from '../frames/frame.ts';
import { FrameCursor } from '../frames/frame-cursor.ts';
import type { FrameSocket } from './frame-socket.ts';
import {
  decodeChallenge,
  decodeHello,
  decodeHelloVersions,
  decodeProof,
  decodeRefusal,
  encodeChallenge,
  encodeHello,
  encodeProof,
  NONCE_BYTES,
  type Hello,
  type Purpose,
  type VersionRange,
} from '../messages/handshake-codec.ts';
import { PeerError } from '../peer-error.ts';
import type { PeerSecrets, PeerSecurity } from './peer-security.ts';

/** The peer protocol versions that this release supports. */
export const PEER_PROTOCOL_VERSIONS: VersionRange = { min: 4, max: 5 };
/** From this version, the accepting side of a connection sends heartbeats out of band. */
export const OUT_OF_BAND_VERSION = 5;

const OLD_RELEASE = /^0\.(?:\d|1[0-3])\./;

/** The identity and credentials that this server presents in the peer handshake. */
export interface LocalIdentity extends PeerSecurity {
  /** 0 while a joining server has no id. */
  readonly id: ServerId;
  readonly clusterId: string;
  /**
   * The peer secret shared by all servers of the cluster. If it is empty, anyone can pass the
   * handshake.
   */
  readonly secret: string;
  readonly versions: VersionRange;
  /** Random bytes generated when the transport is created, so that peers can detect a restart. */
  readonly incarnation: Buffer;
  /** Whether an authenticated server may become a peer. */
  isMember(id: ServerId, info: HandshakeInfo): boolean;
  readonly hooks: HandshakeHooks;
}

/** Callbacks that supply this server's handshake info and check the peer's. */
export interface HandshakeHooks {
  /**
   * Returns the handshake info to send to server `to`. `isQuery` is true if this server only wants
   * the peer's info and will not keep the connection.
   */
  localInfo(to: ServerId, isQuery: boolean): HandshakeInfo;
  /**
   * Checks the handshake info of server `from`. Returns an error if the two servers must not
   * connect.
   *
   * @param isOutgoing - True if this server dialled the peer at its address in the member list. An
   *   incoming connection is weaker evidence: it may come from another cluster that has a wrong
   *   address configured.
   */
  onPeerInfo(from: ServerId, theirs: HandshakeInfo, isOutgoing: boolean): PeerError | undefined;
  /**
   * Called before a snapshot is received from a peer. Resolves once the metadata that snapshots do
   * not contain has been stored from the peer's handshake info.
   */
  beforeSnapshot?(theirs: HandshakeInfo): Promise<void>;
}

/** What the handshake established about the peer. */
export interface RemoteIdentity {
  readonly id: ServerId;
  /** A random hex string that changes whenever the peer restarts. */
  readonly incarnation: string;
  readonly version: number;
  readonly info: HandshakeInfo;
}

/**
 * Performs the dialling side of the handshake: hello, challenge, proof, handshake info and
 * welcome. The dialling server proves its knowledge of the secret first, so that
 * an attacker learns nothing about the secret by connecting to a server.
 *
 * Rejects with a `PeerError`, after which the caller must close the connection.
 */
export async function dialHandshake(
  frames: FrameSocket,
  local: LocalIdentity,
  to: ServerId,
  purpose: Purpose,
  isQuery = false,
): Promise<RemoteIdentity> {
  const isRequest = purpose.kind === 'request';
  const hello = encodeHello({
    versions: local.versions,
    clusterId: local.clusterId,
    from: local.id,
    to,
    incarnation: local.incarnation,
    nonce: randomBytes(NONCE_BYTES),
    purpose,
  });
  frames.write([hello.magic, hello.frame]);
  const cursor = expectChallenge(await frames.nextFrame(), local.versions);
  const challenge = decodeChallenge(cursor);
  if (challenge.server !== to && !isRequest) throw wrongServer(to, challenge.server);
  const version = commonVersion(local.versions, { min: challenge.version, max: challenge.version });
  const transcript = [hello.frame.subarray(4), cursor.frame, frames.binding];
  const [secret] = secretsOf(local);
  const ownProof = encodeProof('proof', proofOf(secret, 'dialler', transcript));
  const remote = { id: challenge.server, incarnation: challenge.incarnation.toString('hex'), version };
  const key = (role: HandshakeInfoKey['role']): HandshakeInfoKey => ({ secret, role, transcript });
  frames.write([ownProof, encodeHandshakeInfo(local.hooks.localInfo(to, isQuery), key('dialler'))]);
  const info = decodeHandshakeInfo(expect(await frames.nextFrame(), FRAME.handshakeInfo), key('acceptor'));
  const refusal = refusalOfRelease(remote.id, info) ?? (isRequest ? undefined : local.hooks.onPeerInfo(to, info, true));
  // A query returns the peer's info even on a mismatch, because the caller wants to see what
  // differs.
  if (refusal !== undefined && !isQuery) throw refusal;
  if (isQuery) return { ...remote, info };
  const proof = decodeProof(expect(await frames.nextFrame(), FRAME.welcome));
  if (!timingSafeEqual(proof, proofOf(secret, 'acceptor', transcript))) throw badProof(remote.id, frames);
  return { ...remote, info };
}

/** A peer that has connected to this server and authenticated, and is waiting to be accepted. */
export interface IncomingPeer extends RemoteIdentity {
  readonly purpose: Purpose;
  /** Accepts the connection by sending the last frame of the handshake. */
  welcome(): void;
}

/**
 * Performs the accepting side of the handshake, except for the final welcome frame. Resolves with
 * undefined if the peer only queried this server's handshake info.
 *
 * Rejects with a `PeerError`, which the caller should send to the peer as a refusal.
 */
export async function acceptHandshake(frames: FrameSocket, local: LocalIdentity): Promise<IncomingPeer | undefined> {
  const helloCursor = expect(await frames.nextFrame(), FRAME.hello);
  const versions = decodeHelloVersions(helloCursor);
  const version = commonVersion(local.versions, versions);
  const hello = decodeHello(helloCursor, versions);
  checkHello(hello, local);
  const isRequest = hello.purpose.kind === 'request';
  const challenge = encodeChallenge({
    version,
    server: local.id,
    incarnation: local.incarnation,
    nonce: randomBytes(NONCE_BYTES),
  });
  frames.write([challenge]);
  const transcript = [helloCursor.frame, challenge.subarray(4), frames.binding];
  const proof = decodeProof(expect(await frames.nextFrame(), FRAME.proof));
  // Several secrets are valid during a rotation. Use the one that the dialling server used for the
  // rest of the handshake.
  const secret = secretsOf(local).find((known) => timingSafeEqual(proof, proofOf(known, 'dialler', transcript)));
  if (secret === undefined) throw badProof(hello.from, frames);
  const key = (role: HandshakeInfoKey['role']): HandshakeInfoKey => ({ secret, role, transcript });
  const info = decodeHandshakeInfo(expect(await frames.nextFrame(), FRAME.handshakeInfo), key('dialler'));
  frames.write([encodeHandshakeInfo(local.hooks.localInfo(hello.from, false), key('acceptor'))]);
  // The sender of a request does not become a peer. The leader checks it before it lists it.
  const refusal =
    refusalOfRelease(hello.from, info) ?? (isRequest ? undefined : local.hooks.onPeerInfo(hello.from, info, false));
  if (info.isQuery) return undefined;
  if (refusal !== undefined) throw refusal;
  // This comes last, so that a server with a different member list can see the difference.
  if (!isRequest) checkMember(hello.from, info, local);
  return {
    id: hello.from,
    incarnation: hello.incarnation.toString('hex'),
    version,
    info,
    purpose: hello.purpose,
    welcome: () => void frames.write([encodeProof('welcome', proofOf(secret, 'acceptor', transcript))]),
  };
}

/**
 * Strips the peer protocol's magic bytes from the first bytes of a connection. Throws
 * `MALFORMED_FRAME` if they are missing.
 */
export function afterMagic(head: Buffer): Buffer {
  if (PEER_MAGIC.compare(head, 0, PEER_MAGIC.byteLength) !== 0) {
    throw new PeerError('MALFORMED_FRAME', 'the connection does not start with the magic bytes of the peer protocol');
  }
  return head.subarray(PEER_MAGIC.byteLength);
}

function checkHello(hello: Hello, local: LocalIdentity): void {
  if (hello.clusterId !== local.clusterId) {
    const clusters = `server ${local.id} belongs to cluster "${local.clusterId}", but the connecting server belongs to "${hello.clusterId}"`;
    throw new PeerError('CLUSTER_MISMATCH', `${clusters}: check the cluster id and the addresses of the members`);
  }
  if (hello.purpose.kind === 'request') {
    // A server reaches itself if its own address is among those that it asks.
    if (hello.from === 0 || hello.incarnation.equals(local.incarnation)) return;
  } else if (local.id === 0) {
    throw new PeerError('STOPPING', 'the server is joining the cluster and accepts no peer connections yet');
  } else if (hello.to !== local.id) throw wrongServer(hello.to, local.id);
  if (hello.from === local.id) {
    throw new PeerError(
      'UNKNOWN_SERVER',
      `the connecting server and the server that it dialled both have id ${hello.from}: give each server a unique id`,
    );
  }
}

function checkMember(from: ServerId, info: HandshakeInfo, local: LocalIdentity): void {
  if (local.isMember(from, info)) return;
  throw new PeerError(
    'UNKNOWN_SERVER',
    `server ${from} is not a member of cluster "${local.clusterId}": check its id, and the member list of server ${local.id}`,
  );
}

/** Names a server in a message, also if its id is not known. */
export function describeServer(id: ServerId): string {
  return id === 0 ? 'a server' : `server ${id}`;
}

function wrongServer(wanted: ServerId, found: ServerId): PeerError {
  return new PeerError(
    'WRONG_SERVER',
    `the address of server ${wanted} leads to server ${found}: check the addresses in the member list, or set join if the members have changed`,
  );
}

function commonVersion(ours: VersionRange, theirs: VersionRange): number {
  const version = Math.min(ours.max, theirs.max);
  if (version >= Math.max(ours.min, theirs.min)) return version;
  throw tooFarApart(`one supports peer protocol ${rangeText(ours)}, the other ${rangeText(theirs)}`);
}

/** Releases 0.4 to 0.13 offer the same protocol version as 0.14, but behave differently. */
function refusalOfRelease(from: ServerId, { release }: HandshakeInfo): PeerError | undefined {
  // A probe by a restore states no release.
  return OLD_RELEASE.test(release) ? tooFarApart(`${describeServer(from)} runs release ${release}`) : undefined;
}

function tooFarApart(evidence: string): PeerError {
  return new PeerError(
    'VERSION_MISMATCH',
    `the releases of the two servers are too far apart for a rolling upgrade (${evidence}): stop all servers, and then start them with the new release`,
  );
}

/** Replaces a refusal of the protocol version, whose advice may be that of an old release. */
function expectChallenge(frame: Buffer, ours: VersionRange): FrameCursor {
  try {
    return expect(frame, FRAME.challenge);
  } catch (error) {
    if (!(error instanceof PeerError) || error.code !== 'VERSION_MISMATCH') throw error;
    throw tooFarApart(`the dialled server does not support peer protocol ${rangeText(ours)}`);
  }
}

function rangeText({ min, max }: VersionRange): string {
  return min === max ? `version ${min}` : `versions ${min} to ${max}`;
}

/**
 * Computes the HMAC with which a server proves that it knows the peer secret. It covers the
 * transcript and the sender's role, so it cannot be replayed in another handshake or reflected back
 * to its sender.
 */
function proofOf(secret: string, role: 'dialler' | 'acceptor', transcript: readonly Buffer[]): Buffer {
  const hmac = createHmac('sha256', secret).update(`zkl peer ${role}\0`);
  for (const part of transcript) hmac.update(part);
  return hmac.digest();
}

function secretsOf(local: LocalIdentity): PeerSecrets {
  return local.secrets?.() ?? [local.secret];
}

function badProof(from: ServerId, { binding }: FrameSocket): PeerError {
  const orBetween = binding.byteLength === 0 ? '' : '. Also check that no proxy between the servers terminates TLS';
  return new PeerError(
    'BAD_PROOF',
    `${describeServer(from)} failed to prove that it knows the peer secret: set the same peer secret on every server (a trailing newline or space is part of the secret)${orBetween}`,
  );
}

/**
 * Returns a cursor for a frame of the expected kind. Throws the peer's error if the frame is a
 * refusal, and `MALFORMED_FRAME` for any other kind.
 */
export function expect(frame: Buffer, kind: number): FrameCursor {
  const cursor = new FrameCursor(frame);
  if (cursor.kind === FRAME.refusal) throw decodeRefusal(cursor);
  if (cursor.kind !== kind)
    throw new PeerError('MALFORMED_FRAME', `the peer handshake expected frame kind ${kind}, but got ${cursor.kind}`);
  return cursor;
}
