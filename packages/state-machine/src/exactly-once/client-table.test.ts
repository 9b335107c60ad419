import { sample } from '@zkl/dev-tools/sample';
import { seedRange } from '@zkl/dev-tools/seeds';
import { expect, it } from 'vitest';
import { CommandReader, encodeCommand, type Result, type WriteId } from '@zkl/wire';
import { CLIENTS_DROPPED_PER_WRITE_MAX, DEFAULT_LIMITS } from '../limits.ts';
import { Feeder } from '../testing/block-feeder.ts';
import { stream } from '../testing/dump.ts';
import { makeRandom } from '../testing/random.ts';
import { codeOf, set } from '../testing/shorthands.ts';
import { ExactlyOnce } from './exactly-once.ts';

const RETENTION_MS = 12;
const OPTIONS = { limits: { clientRetentionMs: RETENTION_MS } };
/** With different lengths, a new id or reply lands in memory that a longer one has used. */
const CLIENT_IDS = ['a', 'bbbb', 'cc', 'ddd', 'eeeeeeee', 'fffff'];

interface ModelClient {
  seenMs: number;
  answeredThrough: number;
  readonly results: Map<number, Result>;
}

/** The clients in the order of their last writes. */
type Model = Map<string, ModelClient>;

function writeAndCheck(feeder: Feeder, model: Model, writeId: WriteId): void {
  const { clientId, requestId, answeredThrough } = writeId;
  const result = feeder.createSequential(`/${clientId}`, null, writeId);
  for (const [id, { seenMs }] of [...model].slice(0, CLIENTS_DROPPED_PER_WRITE_MAX)) {
    if (feeder.timeMs - seenMs > RETENTION_MS) model.delete(id);
  }
  if (!model.has(clientId) && answeredThrough > 0) return expect(codeOf(result)).toBe('CLIENT_FORGOTTEN');
  const client: ModelClient = model.get(clientId) ?? { seenMs: 0, answeredThrough, results: new Map() };
  client.seenMs = feeder.timeMs;
  client.answeredThrough = Math.max(client.answeredThrough, answeredThrough);
  model.delete(clientId);
  model.set(clientId, client);
  if (requestId <= client.answeredThrough) return expect(codeOf(result)).toBe('STALE_REQUEST');
  expect(result).toMatchObject(client.results.get(requestId) ?? { kind: 'created', zxid: feeder.machine.appliedZxid });
  client.results.set(requestId, result);
}

it.each(seedRange(sample(1, 3)))(
  'clients that retry, acknowledge and expire match a model across snapshots: seed %i',
  async (seed) => {
    const random = makeRandom(seed);
    const model: Model = new Map();
    const [feeder, copy] = [new Feeder(OPTIONS), new Feeder(OPTIONS)];
    for (let round = 0; round < 8; round++) {
      const { digest } = feeder.machine;
      const snapshot = feeder.machine.snapshot();
      const log: { epoch: number; counter: number; timeMs: number; writeId: WriteId }[] = [];
      for (let count = 0; count < 25; count++) {
        if (random(8) === 0) Object.assign(feeder, { epoch: feeder.epoch + 1, counter: 0 });
        if (random(12) === 0) feeder.timeMs += random(2 * RETENTION_MS);
        const clientId = CLIENT_IDS[random(1 + random(CLIENT_IDS.length))]!;
        const base = model.get(clientId)?.answeredThrough ?? 0;
        const answeredThrough = random(4) === 0 ? base + random(6) : 0;
        const writeId = { clientId, requestId: base + 1 + random(8), answeredThrough };
        log.push({ epoch: feeder.epoch, counter: feeder.counter, timeMs: feeder.timeMs, writeId });
        writeAndCheck(feeder, model, writeId);
        expect(feeder.machine.clientCount).toBe(model.size);

        const client = model.get(clientId);
        const ids = Array.from({ length: 9 }, (_, at) => base + 1 + at);
        expect(ids.filter((requestId) => feeder.machine.isAnswered({ clientId, requestId }))).toEqual(
          ids.filter((id) => client !== undefined && (id <= client.answeredThrough || client.results.has(id))),
        );
      }

      // The snapshot is read after the writes. A server that restores it then catches up.
      await copy.machine.restore(stream(snapshot));
      expect(copy.machine.digest).toBe(digest);
      for (const { writeId, ...position } of log) {
        Object.assign(copy, position).createSequential(`/${writeId.clientId}`, null, writeId);
      }
      expect(copy.machine.digest).toBe(feeder.machine.digest);
    }
  },
);

it('an active client is kept after 2^32 ms of log time', () => {
  // A state machine would need 430,000 blocks to get there.
  const table = Object.assign(new ExactlyOnce(DEFAULT_LIMITS, 0, () => 0), { steadyMs: 2 ** 32 });
  const bytes = encodeCommand(set('/'), { writeId: { clientId: 'a', requestId: 1, answeredThrough: 0 } });
  const reader = new CommandReader();
  reader.read(bytes, 0, bytes.length);
  table.admit(reader, { epoch: 1, counter: 1, timeLow: 0, timeHigh: 0 });
  table.expire();
  expect(table.clients.count).toBe(1);
});

it("a client's unacknowledged reaps can be listed", () => {
  const feeder = new Feeder();
  const reaps = [1, 2].map((requestId) => {
    const { zxid } = feeder.apply({ kind: 'reap', nodes: [] }, { clientId: 'a', requestId, answeredThrough: 0 });
    return { requestId, zxid };
  });
  expect(['a', 'unknown'].map((clientId) => feeder.machine.namedReaps(clientId))).toEqual([reaps, []]);
});

it('restored clients expire in the order of their last writes, also across epochs', async () => {
  const [feeder, copy] = [new Feeder(OPTIONS), new Feeder(OPTIONS)];
  const idOf = (clientId: string): WriteId => ({ clientId, requestId: 1, answeredThrough: 0 });
  for (const clientId of ['a', 'b', 'c', 'b']) feeder.delete('/none', -1, idOf(clientId));
  Object.assign(feeder, { epoch: 2, counter: 0 }).delete('/none', -1, idOf('a'));
  await copy.machine.restore(stream(feeder.machine.snapshot()));
  Object.assign(copy, feeder.machine.appliedZxid, { timeMs: feeder.timeMs + RETENTION_MS - 2 });
  for (const left of [['a', 'b'], ['a'], []]) {
    copy.delete('/none');
    expect(['a', 'b', 'c'].filter((clientId) => copy.machine.isAnswered(idOf(clientId)))).toEqual(left);
  }
});

it('a client that has expired is in neither the digest nor a snapshot', async () => {
  const [feeder, copy] = [new Feeder(OPTIONS), new Feeder(OPTIONS)];
  feeder.create('/a', '', { clientId: 'a', requestId: 1, answeredThrough: 0 });
  feeder.timeMs += RETENTION_MS;
  feeder.create('/b');
  await copy.machine.restore(stream(feeder.machine.snapshot()));
  expect([copy.machine.clientCount, copy.machine.digest]).toEqual([0, feeder.machine.digest]);
});
