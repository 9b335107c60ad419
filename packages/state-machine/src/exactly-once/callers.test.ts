import { Readable } from 'node:stream';
import { asCaller, encodeCommand, tagOf, type Result } from '@zkl/wire';
import { expect, it } from 'vitest';
import { bytesOf, Feeder } from '../testing/block-feeder.ts';
import { ZnodeStateMachine, type ZnodeStateMachineOptions } from '../znode-state-machine.ts';

const SET = { kind: 'set', path: '/', data: null, expectedVersion: -1 } as const;
const REFUSED = { kind: 'error', code: 'CLIENT_FORGOTTEN' };

function atLevel(level: number, options?: ZnodeStateMachineOptions): Feeder {
  const feeder = new Feeder(options);
  feeder.apply({ kind: 'raiseLevel', level, limits: feeder.machine.firstLimits, history: { id: new Uint8Array(16) } });
  return feeder;
}

/**
 * Applies a write as `caller`. Without a caller, it comes from a server that has no access policy.
 */
function write(
  feeder: Feeder,
  caller: string | undefined,
  requestId = 1,
  answeredThrough = 0,
  clientId = 'id',
): Result {
  const command = encodeCommand(SET, { writeId: { clientId, requestId, answeredThrough } });
  return feeder.applyBytes([caller === undefined ? command : asCaller(bytesOf(caller), command)])[0]!;
}

async function restored(chunks: Iterable<Uint8Array>): Promise<Feeder> {
  const machine = new ZnodeStateMachine({ hashSeed: 7 });
  await machine.restore(Readable.from(Array.from(chunks, (chunk) => chunk.slice())));
  return Object.assign(new Feeder({}, machine), machine.appliedZxid);
}

it('only the caller that owns a client id can read or acknowledge its stored replies', () => {
  const feeder = atLevel(2);
  const first = write(feeder, 'app');
  for (const other of ['ops', 'ap', 'apple', '']) {
    expect(write(feeder, other)).toMatchObject(REFUSED);
    expect(write(feeder, other, 9, 8)).toMatchObject(REFUSED);
  }
  expect(write(feeder, 'app')).toEqual(first);
  expect(feeder.machine.get('/')).toMatchObject({ stat: { version: 1 } });
});

it.each([undefined, ''])(
  'a write first sent as caller %j is not applied again when a named caller retries it',
  (before) => {
    const feeder = atLevel(2);
    const first = write(feeder, before);
    expect(write(feeder, 'app')).toEqual(first);
    expect(write(feeder, undefined)).toEqual(first);
    expect(write(feeder, 'other')).toMatchObject(REFUSED);
    expect(feeder.machine.clientCount).toBe(1);
  },
);

it('the owner of a client id changes the digest, unless the caller is anonymous', () => {
  const digests = [undefined, '', 'app', 'ops'].map((caller) => {
    const feeder = atLevel(2);
    write(feeder, caller);
    return feeder.machine.digest;
  });
  expect(digests[1]).toBe(digests[0]);
  expect(new Set(digests).size).toBe(3);
});

it('a snapshot has the owners of client ids as of the moment it started', { tags: 'slow' }, async () => {
  const feeder = atLevel(2);
  // Use enough clients that some of their records span two snapshot chunks.
  for (let id = 0; id < 5_000; id++) write(feeder, 'n'.repeat(id % 65), 1, 0, String(id));
  const { digest } = feeder.machine;
  const snapshot = feeder.machine.snapshot();
  write(feeder, 'late', 1, 0, '0');
  const copy = await restored(snapshot);
  expect(copy.machine.digest).toBe(digest);
  expect(write(copy, 'other', 1, 0, '0').kind).toBe('set');
  expect(write(copy, 'other', 1, 0, '1')).toMatchObject(REFUSED);
  expect((await restored(feeder.machine.snapshot())).machine.digest).toBe(feeder.machine.digest);
});

it('a client id loses its owner when the client expires', () => {
  const feeder = atLevel(2, { limits: { clientRetentionMs: 10 } });
  write(feeder, 'app');
  feeder.timeMs += 100;
  const next = write(feeder, '', 1, 0, 'next');
  expect(write(feeder, 'other', 1, 0, 'next')).toEqual(next);
  expect(feeder.machine.clientCount).toBe(1);
});

it('a write with a caller is malformed below feature level 2, as on older servers', () => {
  const [knowing, unknowing] = [atLevel(1), atLevel(1)];
  expect([write(knowing, 'app')]).toEqual(unknowing.applyBytes([Uint8Array.of(0)]));
  expect(knowing.machine.digest).toBe(unknowing.machine.digest);
});

it('a caller prefix is malformed if it is nested, truncated, too long, or has no write id', () => {
  const name = bytesOf('app');
  const plain = encodeCommand(SET, { writeId: { clientId: 'id', requestId: 1, answeredThrough: 0 } });
  const named = asCaller(name, plain);
  expect(tagOf(named)).toBe(tagOf(plain));
  const wrong = [
    ...Array.from(named, (_, end) => named.subarray(0, end)),
    asCaller(name, named),
    asCaller(new Uint8Array(65), plain),
    asCaller(name, encodeCommand(SET)),
  ];
  expect(atLevel(2).applyBytes(wrong)).toMatchObject(wrong.map(() => ({ code: 'MARSHALLING_ERROR' })));
});
