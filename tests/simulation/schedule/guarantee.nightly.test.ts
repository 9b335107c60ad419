import { simulate } from '@zkl/testing/simulation';
import { expect, test } from 'vitest';
import { keepsGuarantee } from './guarantee.ts';
import { simulateFor, simulateNewSeeds } from '../new-seeds.ts';

test('a schedule keeps its guarantee under faults', async () => {
  await simulateFor(1, keepsGuarantee(), { seeds: 10, ioTimeoutMs: 240_000 });
});

test('a schedule keeps its guarantee under faults, on the first seeds', async () => {
  await simulateNewSeeds(keepsGuarantee(), { seeds: 2, ioTimeoutMs: 240_000 });
});

test('the simulation notices writes without a fence', async () => {
  const scenario = keepsGuarantee((transaction) => (transaction.when = () => transaction), undefined, false);
  await expect(simulate(scenario, { seeds: 200, minimise: false })).rejects.toThrow('an outcome was taken back');
});

test('the simulation notices a result that overwrites a cancellation', async () => {
  // The write of a plan keeps its condition on the record. Only it has one on the children too.
  const scenario = keepsGuarantee((transaction) => {
    const when = transaction.when.bind(transaction);
    let addHeldBack = (): unknown => undefined;
    transaction.when = (path, condition) => {
      if ('cversion' in condition) addHeldBack();
      if (path !== '/schedules/job' || !('mzxid' in condition)) return when(path, condition);
      addHeldBack = () => when(path, condition);
      return transaction;
    };
  });
  await expect(simulate(scenario, { seeds: 200, minimise: false })).rejects.toThrow('a cancellation was lost');
});

test('the simulation notices a local clock', async () => {
  const scenario = keepsGuarantee((transaction) => {
    const commit = transaction.commit.bind(transaction);
    transaction.commit = async (options) => {
      const result = await commit(options);
      const results = result.results.map((step) =>
        step.kind === 'set' ? { ...step, stat: { ...step.stat, mtime: Date.now() } } : step,
      );
      return { ...result, results };
    };
  });
  await expect(simulate(scenario, { seeds: 200, minimise: false })).rejects.toThrow('a run started early');
});
