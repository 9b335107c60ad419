import { firstSeed } from '@zkl/dev-tools/seeds';
import { expect, test } from 'vitest';
import { runRounds } from './bin/run-rounds.ts';
import { faultsNamed } from './faults/all-faults.ts';
import { FAULT_KINDS } from './faults/fault.ts';

/** Only catches a hang. A fault lasts up to 15 s, and then the servers have a minute to recover. */
const TIMEOUT_MS = 20 * 60_000;

test.each(FAULT_KINDS)(
  'three servers under load keep a valid history through every %s fault',
  { timeout: TIMEOUT_MS },
  async (kind) => {
    // No fault is drawn twice before all have been drawn.
    const rounds = faultsNamed(kind).length;
    const lines: string[] = [];
    const hasPassed = await runRounds({
      servers: 3,
      seed: firstSeed(),
      faults: kind,
      rounds,
      roundsPerHistory: rounds,
      seconds: Infinity,
      pauseMsMax: 20,
      serverArgs: [],
      historyFile: undefined,
      keep: false,
      print: (line) => lines.push(line),
    });
    const output = lines.join('\n');
    expect(hasPassed, output).toBe(true);
    for (const { name } of faultsNamed(kind)) expect(output).toContain(`${kind} ${name}: `);
  },
);
