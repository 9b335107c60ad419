import { expect, it } from 'vitest';
import { CORE_LEVEL } from '../core/simulation-level.ts';
import { NODE_LEVEL } from '../node/simulation-level.ts';
import { minimise } from './minimise-settings.ts';
import { runSeed } from './run-seed.ts';

const options = { plantedBugs: new Set(['edge-reads-without-barrier']), members: false };

it('the minimiser finds milder settings with which a failing simulation still violates the same property', async () => {
  const seed = await firstFailing();
  const before = await runSeed(NODE_LEVEL, seed, options);
  const lines: string[] = [];
  const override = await minimise(NODE_LEVEL, seed, options, (line) => lines.push(line));
  expect(lines[0]).toContain('fails: ');
  expect(lines.length).toBeGreaterThan(3);
  const after = await runSeed(NODE_LEVEL, seed, { ...options, override });
  expect(after.failure?.message.split(':')[0]).toBe(before.failure?.message.split(':')[0]);
  // The minimised run is shorter, and has fewer kinds of faults.
  expect(after.events).toBeLessThan(before.events);
  const kinds = ({ faults }: { readonly faults: object }): number =>
    Object.values(faults).filter((weight) => weight > 0).length;
  const drawn = NODE_LEVEL.drawSettings(seed, options);
  expect(kinds({ ...drawn, ...override })).toBeLessThan(kinds(drawn));
});

it('the minimiser returns undefined for a simulation seed that does not fail', async () => {
  const override = { safetyTicks: 20, servers: 1 };
  expect(await minimise(NODE_LEVEL, 3, { override }, () => undefined)).toBeUndefined();
  expect(await minimise(CORE_LEVEL, 3, { override }, () => undefined)).toBeUndefined();
});

async function firstFailing(): Promise<number> {
  // Fixed seeds, because the search must succeed.
  for (let seed = 1; seed < 30; seed++) {
    const { failure, settings } = await runSeed(NODE_LEVEL, seed, options);
    const kinds = Object.values(settings.faults).filter((weight) => weight > 0);
    if (failure !== undefined && kinds.length > 2) return seed;
  }
  throw new Error('no seed notices it');
}
