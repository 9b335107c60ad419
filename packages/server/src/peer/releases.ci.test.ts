import type * as crypto from 'node:crypto';
import { readdirSync, readFileSync } from 'node:fs';
import { describe, expect, it, vi } from 'vitest';
import { FrameCursor } from './frames/frame-cursor.ts';
import { FRAME } from './frames/frame.ts';
import type { FrameSocket } from './connection/frame-socket.ts';
import { decodeChallenge, decodeHello, decodeHelloVersions } from './messages/handshake-codec.ts';
import { acceptHandshake, dialHandshake, PEER_PROTOCOL_VERSIONS, type LocalIdentity } from './connection/handshake.ts';
import { EMPTY_HANDSHAKE_HOOKS } from './connection/empty-handshake-hooks.ts';
import { PEER_MAGIC } from './frames/peer-magic.ts';
import { meaningOf } from '../testing/test-frame-meaning.ts';

const releases = new URL('../../testdata/releases/', import.meta.url);
const chance = vi.hoisted((): { next: Buffer } => ({ next: Buffer.alloc(0) }));

/** The random bytes of a recorded handshake, so that this release has to say the same. */
vi.mock('node:crypto', async (original) => ({
  ...(await original<typeof crypto>()),
  randomBytes: () => chance.next,
}));

/**
 * What one side of a connection that was let in has sent: frames in base64, without their length.
 */
interface RecordedHandshake {
  readonly clusterId: string;
  readonly secret: string;
  readonly to: number;
  readonly dialler: readonly string[];
  readonly acceptor: readonly string[];
}

function read<T>(release: string, file: string): T[] {
  const text = readFileSync(new URL(`${release}/${file}`, releases), 'utf8');
  return JSON.parse(text, (_, value: unknown) => {
    const isBytes = typeof value === 'object' && value !== null && 'base64' in value;
    return isBytes ? Buffer.from(value.base64 as string, 'base64') : value;
  }) as T[];
}

/**
 * A connection on which the other side says what it said then; `said` are the frames of this side.
 */
function playBack(frames: readonly string[]): { readonly socket: FrameSocket; readonly said: string[] } {
  const left = frames.map((frame) => Buffer.from(frame, 'base64'));
  const said: string[] = [];
  const socket = {
    binding: Buffer.alloc(0),
    nextFrame: async () => left.shift(),
    write: (pieces: readonly Buffer[]) => {
      for (const piece of pieces) if (!piece.equals(PEER_MAGIC)) said.push(piece.subarray(4).toString('base64'));
    },
  };
  return { socket: socket as unknown as FrameSocket, said };
}

/** The handshake info describes a running server, so a replay compares only its position. */
function withoutInfo(frames: readonly string[]): string[] {
  return frames.map((frame) => (Buffer.from(frame, 'base64')[4] === FRAME.handshakeInfo ? 'info' : frame));
}

describe.each(readdirSync(releases))('servers of release %s', (release) => {
  const handshakes = read<RecordedHandshake>(release, 'handshakes.json');

  /** Both sides as they were, from what they said of themselves. */
  function cast({ clusterId, secret, dialler, acceptor }: RecordedHandshake) {
    const cursor = new FrameCursor(Buffer.from(dialler[0] as string, 'base64'));
    const hello = decodeHello(cursor, decodeHelloVersions(cursor));
    const challenge = decodeChallenge(new FrameCursor(Buffer.from(acceptor[0] as string, 'base64')));
    const known = { clusterId, secret, isMember: () => true, hooks: EMPTY_HANDSHAKE_HOOKS };
    return { hello, challenge, known };
  }

  it('are let in as they were, and are answered the same', async () => {
    expect(handshakes.map((handshake) => cast(handshake).hello.purpose.kind)).toEqual(['messages', 'snapshot']);
    for (const handshake of handshakes) {
      const { hello, challenge, known } = cast(handshake);
      const { server: id, incarnation } = challenge;
      const local: LocalIdentity = { ...known, id, incarnation, versions: PEER_PROTOCOL_VERSIONS };
      const { socket, said } = playBack(handshake.dialler);
      chance.next = challenge.nonce;
      const newcomer = await acceptHandshake(socket, local);
      newcomer?.welcome();
      expect(newcomer).toMatchObject({ id: hello.from, version: challenge.version, purpose: hello.purpose });
      expect(withoutInfo(said)).toEqual(withoutInfo(handshake.acceptor));
    }
  });

  it('let this one in when it speaks as they do', async () => {
    for (const handshake of handshakes) {
      const { hello, challenge, known } = cast(handshake);
      const local: LocalIdentity = {
        ...known,
        id: hello.from,
        incarnation: hello.incarnation,
        versions: hello.versions,
      };
      const { socket, said } = playBack(handshake.acceptor);
      chance.next = hello.nonce;
      const remote = await dialHandshake(socket, local, handshake.to, hello.purpose);
      expect(remote).toMatchObject({ id: challenge.server, version: challenge.version });
      expect(withoutInfo(said)).toEqual(withoutInfo(handshake.dialler));
    }
  });

  it('are understood in all that they say to each other', () => {
    const frames = read<{ kind: number; bytes: string; means: object | number }>(release, 'frames.json');
    expect(new Set(frames.map(({ kind }) => kind)).size).toBeGreaterThanOrEqual(27);
    for (const { bytes, means } of frames) {
      expect({ means: meaningOf(Buffer.from(bytes, 'base64')) }).toMatchObject({ means });
    }
  });
});
