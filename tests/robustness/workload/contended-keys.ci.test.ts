import { ZklError, type Calls } from '@zkl/client-sdk';
import { firstSeed } from '@zkl/dev-tools/seeds';
import { checkHistory, isWrite, UNKNOWN_WRITES_MAX } from '@zkl/simulator/history';
import { startTestCluster } from '@zkl/testing';
import { expect, test } from 'vitest';
import { HistoryRecorder } from '../history/history-recorder.ts';
import { keys } from './actors/keys.ts';
import { Caller } from './caller.ts';
import { ContendedKeys } from './contended-keys.ts';
import { Random } from './random.ts';

const CLIENTS = 6;
const CALLS = 1_000;

/** Loses a tenth of the writes: half of them before they take effect, and half afterwards. */
function losingWrites(calls: Calls, random: Random): Calls {
  const losing =
    <A extends unknown[], R>(write: (...args: A) => Promise<R>) =>
    async (...args: A) => {
      if (random.below(10) > 0) return write(...args);
      if (random.below(2) === 0) await write(...args).catch(() => undefined);
      throw new ZklError({ code: 'TIMEOUT', outcome: 'unknown', message: 'lost' });
    };
  return {
    create: losing(calls.create.bind(calls)),
    set: losing(calls.set.bind(calls)),
    delete: losing(calls.delete.bind(calls)),
    get: calls.get.bind(calls),
    listChildren: calls.listChildren.bind(calls),
  } as Calls;
}

test('the checker decides the history of the contended keys, however many writes are lost', async () => {
  await using cluster = await startTestCluster({ servers: 1 });
  const client = cluster.client();
  await client.create('/keys', null);
  const stop = new AbortController();
  const recorder: HistoryRecorder = new HistoryRecorder({
    onRecord: () => {
      if (recorder.history.length >= CALLS) stop.abort();
    },
  });
  const random = new Random(firstSeed());
  const limits = { signal: stop.signal, pauseMsMax: 0, timeoutMs: 60_000 };
  const context = { root: '', keys: new ContendedKeys('/keys'), recorder, random, ...limits };
  const caller = (index: number) => new Caller(`c${index}`, losingWrites(client, random), recorder, limits);
  await Promise.all(Array.from({ length: CLIENTS }, (_, index) => keys(context, caller(index), client)));

  const lost = recorder.history.flatMap((call) =>
    isWrite(call) && call.end === undefined && 'path' in call ? [call.path] : [],
  );
  expect(lost.length).toBeGreaterThan(20);
  expect(Math.max(...lost.map((path) => lost.filter((other) => other === path).length))).toBeLessThanOrEqual(
    UNKNOWN_WRITES_MAX,
  );
  expect(checkHistory(recorder.history, { searchWorkMax: 0 })).toMatchObject({ faults: [], replayUndecided: 0 });
});
