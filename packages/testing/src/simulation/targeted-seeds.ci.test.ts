import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, test, vi } from 'vitest';
import { simulate, type FaultKind, type Scenario, type SimulateOptions } from './index.ts';

const ignore = (): void => undefined;
const OPTIONS: SimulateOptions = { seeds: 1, targetedSeeds: 20, ioTimeoutMs: 240_000 };

/** Polls all the time, and runs eight steps once. Any error ends them. */
const steps =
  (kinds: FaultKind[], check: (done: number) => void = ignore): Scenario =>
  async (sim) => {
    let done = 0;
    sim.process('a', async (p) => {
      const db = p.remote({ open: ignore, poll: ignore, query: (_text: string) => (done += 1) });
      await db.open().catch(ignore);
      setInterval(() => void db.poll().catch(ignore), 100);
      await sleep(1_000);
      const runSteps = async (): Promise<void> => {
        for (let step = 1; step <= 8; step++) await db.query(`UPDATE step${step}`);
      };
      await runSteps().catch(ignore);
    });
    await sim.sleep(500);
    await sim.faults(1_500, kinds);
    await sim.sleep(500);
    check(done);
  };

async function tracesOf(scenario: Scenario, options: SimulateOptions): Promise<Map<number, readonly string[]>> {
  const traces = new Map<number, readonly string[]>();
  await simulate(scenario, { ...OPTIONS, ...options, onTrace: (lines, seed) => traces.set(seed, lines) });
  return traces;
}

test('finds a bug at the last step, with the one fault that it needs, and replays it', async () => {
  const scenario = steps(['lostRequest'], (done) => assert.notEqual(done, 7, 'half done'));
  const { message } = (await simulate(scenario, OPTIONS).catch((error: unknown) => error)) as Error;
  expect(message).toMatch(/^Seed -\d+ fails with 1 fault: half done[^]*step8'\) does not arrive/);
  vi.stubEnv('ZKL_SEED', /ZKL_SEED=(-\d+)/.exec(message)![1]);
  await expect(simulate(scenario)).rejects.toThrow(message.split('\n')[0]);
});

test('hits every step, and lists the call that came before the faults', async () => {
  expect(await simulate(steps(['lostResponse']), OPTIONS)).toMatchObject({ seeds: 21, sitesNeverHit: ['open'] });
});

test('keeps to the kinds and the period, and no seed depends on another', async () => {
  const scenario = steps(['lostRequest']);
  const traces = await tracesOf(scenario, { targetedSeeds: 8 });
  const faults = [...traces.values()].flat().filter((line) => line.includes(' ! '));
  expect(faults.length).toBeGreaterThan(8);
  for (const line of faults) expect(line).toMatch(/^ +(0\.[5-9]|1\.|2\.0).* the request of its call is lost$/);
  for (const seed of [1, -7])
    expect((await tracesOf(scenario, { seed, targetedSeeds: 0 })).get(seed)).toEqual(traces.get(seed));
});

test('ids that differ in a replay do not move the faults, although some look like words', async () => {
  let count = 0;
  const nextId = (): string => `id${++count}`.replace(/[0-7]/g, (digit) => 'abcdefgh'.charAt(Number(digit)));
  const scenario: Scenario = async (sim) => {
    sim.process('a', (p) =>
      setInterval(
        () =>
          void p
            .remote((id: string) => id)(nextId())
            .catch(ignore),
        100,
      ),
    );
    await sim.faults(1_500, ['lostRequest']);
    await sim.sleep(200);
  };
  expect((await simulate(scenario, { seed: -2 })).faults).toBeGreaterThan(0);
});

test('a process without call sites gets faults by time', async () => {
  const scenario: Scenario = async (sim) => {
    sim.process('a', () => setInterval(() => sim.log('working'), 500));
    await sim.faults(1_000, ['deploy']);
  };
  const traces = await tracesOf(scenario, { targetedSeeds: 1 });
  expect(traces.get(-1)?.join()).toContain('a is asked to shut down');
});

test('reports a failure of the run without faults', async () => {
  const scenario = steps(['lostRequest'], (done) => assert.notEqual(done, 8, 'all done'));
  await expect(simulate(scenario, { seed: -3 })).rejects.toThrow(
    /with no faults: all done[^]*must not require a fault/,
  );
});

test.each([OPTIONS, { seed: -1 }])('a scenario without faults proves nothing: %o', async (options) => {
  await expect(simulate(async () => undefined, options)).rejects.toThrow('proves nothing');
});

test.each([-1, 1.5, NaN, '20', null])('rejects targetedSeeds: %o', async (targetedSeeds) => {
  const rejected = simulate(steps(['kill']), { targetedSeeds } as SimulateOptions);
  await expect(rejected).rejects.toThrow(/targetedSeeds = .*: must be an integer from 0/);
});
