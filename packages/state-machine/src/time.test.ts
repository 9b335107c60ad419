import { encodeCommand, type Command } from '@zkl/wire';
import { expect, it } from 'vitest';
import { blockOf, Feeder } from './testing/block-feeder.ts';
import { stream } from './testing/dump.ts';
import { create, set, statOf } from './testing/shorthands.ts';
import { ZnodeStateMachine } from './znode-state-machine.ts';

const AHEAD_MS = 9_000_000;

/** Writes `/a` while the clock is ahead, and corrects the clock. */
function afterError(level: number): Feeder {
  const feeder = new Feeder();
  feeder.raiseLevel(level);
  feeder.timeMs = AHEAD_MS - 1;
  feeder.apply(create('/a'));
  feeder.timeMs = 1_999;
  return feeder;
}

it.each([
  { level: 5, mtimeMs: AHEAD_MS, writeTimeMinMs: AHEAD_MS },
  { level: 6, mtimeMs: 2_000, writeTimeMinMs: 0 },
])('at level $level, a write after a step back gets the time $mtimeMs', ({ level, mtimeMs, writeTimeMinMs }) => {
  const feeder = afterError(level);
  feeder.apply(set('/a'));
  expect(statOf(feeder, '/a')).toMatchObject({ ctimeMs: AHEAD_MS, mtimeMs });
  expect(feeder.machine).toMatchObject({ timeMs: mtimeMs, lastWriteMs: 2_000, writeTimeMinMs });
});

it.each([0, -1, 0.5, NaN])('a block with the time %d leaves the time as it is', (timeMs) => {
  const { machine, counter } = afterError(6);
  machine.apply(blockOf([new Uint8Array(0)], { firstCounter: counter + 1, timeMs }));
  expect(machine).toMatchObject({ timeMs: AHEAD_MS, lastWriteMs: AHEAD_MS });
});

it('the time goes back at the write that raises the level, wherever its block is split', async () => {
  const { machine, counter } = afterError(5);
  const { limits } = machine.rules;
  const raise: Command = { kind: 'raiseLevel', level: 6, limits, history: { id: new Uint8Array(16) } };
  const writes = [create('/before'), raise, create('/after')].map((command) => encodeCommand(command));
  const digests = new Set<string>();
  for (const cut of [1, 2, 3]) {
    const copy = new ZnodeStateMachine();
    await copy.restore(stream(Array.from(machine.snapshot(), (chunk) => chunk.slice())));
    copy.apply(blockOf(writes.slice(0, cut), { firstCounter: counter + 1, timeMs: 2_000 }));
    expect(copy.timeMs).toBe(cut === 1 ? AHEAD_MS : 2_000);
    if (cut < 3) copy.apply(blockOf(writes.slice(cut), { firstCounter: counter + 1 + cut, timeMs: 2_000 }));
    expect([copy.get('/before'), copy.get('/after')]).toMatchObject([
      { stat: { ctimeMs: AHEAD_MS } },
      { stat: { ctimeMs: 2_000 } },
    ]);
    digests.add(copy.digest);
  }
  expect(digests.size).toBe(1);
});
