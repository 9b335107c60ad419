import { expect, it } from 'vitest';
import { COMMAND_KINDS, levelToApply } from './command-kinds.js';
import { CommandReader } from './command-reader.js';

it.each([
  [{}, 0],
  [{ callerLength: 0 }, 2],
  [{ callerLength: 0, isGuarded: true }, 4],
  [{ callerLength: 0, advancesSequence: true }, 5],
])('applies each kind with %o from the same feature level as release 0.4', (fields, levelMin) => {
  const levels: Record<number, number> = { 12: 4, 13: 4, 14: 4, 15: 5, 27: 2, 29: 5 };
  for (const { number: kind } of Object.values(COMMAND_KINDS)) {
    const reader = Object.assign(new CommandReader(), { kind, callerLength: -1 }, fields);
    expect(levelToApply(reader), `kind ${kind}`).toBe(Math.max(levelMin, levels[kind] ?? 0));
  }
});
