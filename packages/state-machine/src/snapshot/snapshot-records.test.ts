// Tests each kind of record, in snapshots whose checksums are valid.
import {
  ACL_BYTES_MAX,
  CALLER_BYTES_MAX,
  KIND_AS,
  PATH_BYTES_MAX,
  ResultEncoder,
  encodeAcl,
  encodeCommand,
  LEVEL_MAX,
  OPEN_ACL,
  type Acl,
} from '@zkl/wire';
import { describe, expect, it, vi } from 'vitest';
import { ColumnStore } from '../store/column-store.ts';
import * as f from '../store/node-fields.ts';
import { SESSION_WORDS } from '../store/session-table.ts';
import { bytesOf, Feeder } from '../testing/block-feeder.ts';
import { dump, stream } from '../testing/dump.ts';
import { create, removeAll } from '../testing/shorthands.ts';
import { ZnodeStateMachine } from '../znode-state-machine.ts';
import { ChunkWriter } from './chunk-writer.ts';
import * as s from './snapshot-format.ts';

const aclOf = (id: string): Acl => [...OPEN_ACL, { permissions: 1, scheme: 'digest', id }];
const writeId = (clientId: string, requestId = 1) => ({ clientId, requestId, answeredThrough: 0 });
const writer = new ChunkWriter(ColumnStore.withRoot().table.backlog);

const bodyOf = (machine: ZnodeStateMachine): number[] =>
  Array.from(machine.snapshot(), (chunk) => [...chunk.subarray(s.FRAME_BYTES)]).flat();

function* chunksOf(body: number[], chunkBytes = body.length): Generator<Uint8Array> {
  for (let at = 0; at < body.length; at += chunkBytes) {
    const part = Uint8Array.from(body.slice(at, at + chunkBytes));
    writer.write(part, 0, part.length);
    writer.seal();
    yield writer.take();
  }
}

async function restored(chunks: Iterable<Uint8Array>): Promise<ZnodeStateMachine> {
  const machine = new ZnodeStateMachine();
  await machine.restore(stream(chunks));
  return machine;
}

/** A state with every kind of record, the longest names, and a free row in two tables. */
function withAllRecords() {
  const feeder = new Feeder({ snapshotSlotsPerStep: 1 });
  const history = { id: new Uint8Array(16).fill(1), parent: new Uint8Array(16).fill(2) };
  feeder.apply({ kind: 'raiseLevel', level: LEVEL_MAX, limits: { valueBytesMax: 2_048, sessionsMax: 9 }, history });
  const [closed, plain, session] = [feeder.open(), feeder.open(1), feeder.open()];
  const guarded = { session, guard: { attachment: 0, authIds: [] } };
  const named = encodeCommand(create('/a/named'), { writeId: writeId('\u{1F512}'.repeat(64)) });
  const results = [
    feeder.create('/a', 'x'.repeat(1_024), writeId('c')),
    feeder.create('/gone', '', writeId('c', 2)),
    ...['a:1', 'b:2', 'a:1'].map((id, n) => feeder.send({ ...create(`/a/${n}`), acl: aclOf(id) }, guarded)),
    ...(['ephemeral', 'container', 'ttl'] as const).map((mode) => feeder.make(`/a/${mode}`, mode, session)),
    ...feeder.applyBytes([
      Uint8Array.of(KIND_AS, CALLER_BYTES_MAX, ...bytesOf('n'.repeat(CALLER_BYTES_MAX)), ...named),
    ]),
    feeder.apply({ kind: 'setQuota', path: '/a', quota: { countHard: 50, bytesSoft: 9_000 } }),
    feeder.apply({ kind: 'setQuota', path: '/a/0', quota: {} }),
    feeder.send({ kind: 'sessionAttach' }, { session }),
    feeder.apply({ kind: 'sessionsCheckpoint', checkpoints: [{ session, idleMs: 500 }] }),
    feeder.send({ kind: 'sessionClose' }, { session: closed }),
    feeder.delete('/gone'),
  ];
  expect(results.filter(({ kind }) => kind === 'error')).toEqual([]);
  return { feeder, machine: feeder.machine, sessions: [plain, session] };
}

describe('a snapshot with every kind of record', () => {
  const contentOf = (machine: ZnodeStateMachine) =>
    JSON.stringify([
      machine.digest,
      machine.rules,
      machine.timeMs,
      ['/a', '/a/0', '/a/ttl'].map((path) => machine.quota(path)),
      [...dump(machine)],
    ]);

  it.each([1, 7])('is restored from chunks of %i bytes', async (chunkBytes) => {
    const { machine } = withAllRecords();
    expect(contentOf(await restored(chunksOf(bodyOf(machine), chunkBytes)))).toBe(contentOf(machine));
  });

  it.each([0, 1, 2, 10, 11, 12, 13, 14, 15])('is unchanged by writes to every table after %i steps', async (steps) => {
    const { feeder, machine, sessions } = withAllRecords();
    const [content, snapshot] = [contentOf(machine), machine.snapshot()];
    const chunks = Array.from({ length: steps }, () => (snapshot.next().value as Uint8Array).slice());
    for (const name of ['b', 'c', 'd']) feeder.create(`/a/${name}`, '', writeId(name, 3));
    for (const name of ['b', 'c', 'd']) feeder.set(`/a/${name}`, 'new', -1, writeId(name, 4));
    feeder.apply({ kind: 'sessionsExpire', sessions: [...sessions, feeder.open(), feeder.open()] });
    feeder.apply(removeAll('/a'));
    for (const chunk of snapshot) chunks.push(chunk.slice());
    expect(contentOf(await restored(chunks))).toBe(content);
  });
});

it('a snapshot is complete wherever its end record lies in relation to a full chunk', async () => {
  const feeder = new Feeder();
  const freeBytes = s.CHUNK_BYTES_MAX - s.FRAME_BYTES - bodyOf(feeder.machine).length;
  for (const excess of [-1, 0, 1]) {
    feeder.apply({ kind: 'set', path: '/', data: new Uint8Array(freeBytes + excess), expectedVersion: -1 });
    expect((await restored(feeder.machine.snapshot())).digest).toBe(feeder.machine.digest);
  }
});

it('a snapshot of a client that has the most stored replies can be restored', async () => {
  const options = { limits: { repliesPerClientMax: 2 } };
  const [feeder, copy] = [new Feeder(options), new ZnodeStateMachine(options)];
  for (const requestId of [1, 2, 3]) feeder.create('/a', '', writeId('c', requestId));
  await copy.restore(stream(feeder.machine.snapshot()));
  expect(copy.digest).toBe(feeder.machine.digest);
});

it('closing a finished snapshot does not disturb the next one', async () => {
  const { feeder, machine } = withAllRecords();
  const finished = machine.snapshot();
  const { digest } = await restored(finished);
  const next = machine.snapshot();
  finished.return?.();
  feeder.set('/a', 'new');
  expect((await restored(next)).digest).toBe(digest);
});

it('an abandoned snapshot keeps no old values', () => {
  const { feeder, machine } = withAllRecords();
  machine.snapshot().return?.();
  using write = vi.spyOn(ChunkWriter.prototype, 'write');
  feeder.set('/a', 'new', -1, writeId('c', 3));
  feeder.apply({ kind: 'sessionsExpire', sessions: Array.from(machine.sessions(), ({ id }) => id) });
  expect(write).not.toHaveBeenCalled();
});

describe('a restore refuses', () => {
  const words = (...values: number[]): number[] => [...new Uint8Array(Int32Array.from(values).buffer)];
  const zeros = (count: number): number[] => Array<number>(count).fill(0);
  const node = (slot: number, parent: number, name = 'n', dataLength = 0, mode?: number) => [
    mode === undefined ? s.RECORD_NODE : s.RECORD_SPECIAL_NODE,
    ...words(slot, parent, name.length, ...zeros(f.IMAGE_WORDS).with(f.DATA_LENGTH - f.IMAGE, dataLength)),
    ...(mode === undefined ? [] : words(mode, 7, 7, -1)),
    ...bytesOf(name),
  ];
  const session = (epoch: number, counter: number, timeoutMs = 1) => [
    s.RECORD_SESSION,
    ...words(epoch, counter, timeoutMs, ...zeros(SESSION_WORDS - 1)),
  ];
  const client = (id: string, replies = 0) => [
    s.RECORD_CLIENT,
    ...words(id.length, replies, ...zeros(s.CLIENT_WORDS)),
    ...bytesOf(id),
  ];
  const result = new ResultEncoder().encode(new Feeder().create('/a')).slice();
  const reply = (requestId: number) => [...words(requestId, 0, result.length), ...result];
  const acl = (entries: Acl) => [s.RECORD_ACL, ...words(encodeAcl(entries).length), ...encodeAcl(entries)];
  const assigned = (slot: number, index: number) => [...acl(aclOf('a:1')), s.RECORD_NODE_ACL, ...words(slot, index)];
  const idle = [s.RECORD_SESSION_IDLE, ...words(1, 1, 500)];

  /** Its only record is the root, and slots 1 and 2 are free. */
  function emptyBody(level = LEVEL_MAX): number[] {
    const feeder = new Feeder();
    feeder.raiseLevel(level);
    feeder.transact({ then: [create('/a'), create('/a/b'), removeAll('/a')] });
    return bodyOf(feeder.machine);
  }

  it.each<[string, number[], string, number?]>([
    ['an unknown record', [99], 'unknown kind'],
    ['a record after the end', [s.RECORD_END], 'after its end'],
    ['a slot beyond the header', node(3, 0), 'invalid slot'],
    ['a parent beyond the header', node(1, 3), 'invalid slot'],
    ['a znode that is its own parent', node(1, 1), 'invalid slot'],
    ['a root with a parent', node(0, 1, ''), 'invalid slot'],
    ['a root with a name', node(0, 0), 'invalid slot'],
    ['a znode without a name', node(1, 0, ''), 'invalid slot'],
    ['a name that fits in no path', node(1, 0, 'n'.repeat(PATH_BYTES_MAX)), 'invalid slot'],
    ['a negative data length', node(1, 0, 'n', -2), 'data length'],
    ['a value of 1 GiB', node(1, 0, 'n', 2 ** 30), 'data length'],
    ['a slot that is used twice', node(0, 0, ''), 'twice'],
    ['a cycle', [...node(1, 2), ...node(2, 1)], 'without a parent'],
    ['an unknown mode', node(1, 0, 'n', 0, 99), 'invalid kind'],
    ['an ephemeral znode of no session', node(1, 0, 'n', 0, 1), 'without its session'],
    ['an undeclared znode', node(1, 0), 'records are missing'],
    ['an undeclared session', session(1, 1), 'records are missing'],
    ['an undeclared client', [...client('c', 1), ...reply(1)], 'records are missing'],
    ['a session of epoch 0', session(0, 1), 'duplicated or invalid'],
    ['a session of counter 0', session(1, 0), 'duplicated or invalid'],
    ['a session without a timeout', session(1, 1, 0), 'duplicated or invalid'],
    ['a repeated session', [...session(1, 1), ...session(1, 1)], 'duplicated or invalid'],
    ['an attachment at level 3', [...session(1, 1).with(0, s.RECORD_ATTACHED_SESSION), ...words(1)], 'or invalid', 3],
    ['a checkpoint of no session', idle, 'checkpoint'],
    ['a checkpoint at level 4', [...session(1, 1), ...idle], 'checkpoint', 4],
    ['an empty caller name', [s.RECORD_OWNED_CLIENT, 0], 'caller name'],
    ['a long caller name', [s.RECORD_OWNED_CLIENT, 255, ...zeros(255)], 'caller name'],
    ['a caller at level 1', [s.RECORD_OWNED_CLIENT, 1, 97], 'caller name', 1],
    ['a long client id', client('c'.repeat(257)), 'invalid id'],
    ['too many stored replies', client('c', 2 ** 30), 'too many'],
    ['an empty client id', client(''), 'has no id'],
    ['a repeated client', [...client('c'), ...client('c')], 'duplicated'],
    ['a repeated reply', [...client('c', 2), ...reply(1), ...reply(1)], 'out of order'],
    ['a malformed reply', [...client('c', 1), ...words(1, 0, 1), 255], 'malformed'],
    ['an ACL of 1 GiB', [s.RECORD_ACL, ...words(2 ** 30)], 'maximum size'],
    ['a cut ACL of the largest size', [s.RECORD_ACL, ...words(ACL_BYTES_MAX)], 'truncated'],
    ['a malformed ACL', [s.RECORD_ACL, ...words(1), 255], 'invalid ACL'],
    ['a stored open ACL', acl(OPEN_ACL), 'invalid ACL'],
    ['an ACL at level 3', acl(aclOf('a:1')), 'invalid ACL', 3],
    ['an unknown ACL', assigned(0, 1), 'unknown ACL'],
    ['the ACL of a free slot', assigned(1, 0), 'unknown znode'],
    ['the ACL of a slot beyond the header', assigned(2 ** 24, 0), 'unknown znode'],
  ])('%s', async (_, record, message, level) => {
    await expect(restored(chunksOf(emptyBody(level).toSpliced(-1, 0, ...record)))).rejects.toThrow(message);
  });

  it.each([
    ['magic number', 0, 0, 'not a zkl snapshot'],
    ['format', 4, s.FORMAT_VERSION + 1, 'this release reads formats'],
    ['value limit', 8, 2 ** 30, 'plan or limits'],
    ['path limit', 16, 9, 'has: pathBytesMax 9'],
    ['first half of the digest', 144, 0, 'digest'],
    ['second half of the digest', 148, 0, 'digest'],
    ['slot count, 0', 152, 0, 'znode count'],
    ['slot count, 2^30', 152, 2 ** 30, 'znode count'],
    ['level, 0', s.HEADER_BYTES, 0, 'invalid feature level'],
    ['level, of a later release', s.HEADER_BYTES, LEVEL_MAX + 1, 'supports levels up to'],
    ['plan', s.HEADER_BYTES + 4, 3, 'level plan'],
    ['flag', s.HEADER_BYTES + 4, 16, 'level plan'],
  ])('a header with a wrong %s', async (_, at, value, message) => {
    await expect(restored(chunksOf(emptyBody().toSpliced(at, 4, ...words(value))))).rejects.toThrow(message);
  });

  it('a chunk that is too long', async () => {
    await expect(restored([Uint8Array.from(words(s.CHUNK_BYTES_MAX, 0))])).rejects.toThrow('maximum length');
  });

  it.each([
    ['no root', [s.RECORD_END], 'without a parent'],
    ['a root that is a container', [...node(0, 0, '', 0, 4), s.RECORD_END], 'invalid kind'],
    ['no end', node(0, 0, ''), 'truncated'],
  ])('a snapshot with %s', async (_, records, message) => {
    const header = emptyBody().slice(0, s.HEADER_BYTES + s.RULES_BYTES);
    await expect(restored(chunksOf([...header, ...records]))).rejects.toThrow(message);
  });
});
