// `npm run bench -- simulation` measures the rates, and gives the twins many more seeds.
import { simulate } from '@zkl/testing/simulation';
import { expect, test } from 'vitest';
import { loadCorpus } from './load-corpus.ts';

test.for(await loadCorpus())(
  'finds the bug of $name, and passes its twin with that seed',
  { timeout: 600_000 },
  async (program) => {
    const options = { ...program.options, minimise: false, ioTimeoutMs: 240_000 };
    let seed = 0;
    const search = simulate(program.scenario(false), {
      ...options,
      seeds: 1,
      targetedSeeds: 60,
      onTrace: (_, last) => (seed = last),
    });
    await expect(search).rejects.toMatchObject({ cause: { name: 'AssertionError' } });
    await simulate(program.scenario(true), { ...options, seed });
  },
);
