import type { Plugin } from 'vitest/config';
import { bundledPackages, type Rewrite } from '../testing/bundle-packages.ts';
import { projectOf } from '../testing/tiers.ts';
import { TestWorker } from './test-worker.ts';
import type { Worker } from './mutant-trial.ts';

/** Runs each test file in a process that it shares only with the files that cannot disturb it. */
export function createWorkerPool(rewrite: Rewrite): Worker {
  const bundle = bundledPackages(rewrite);
  const sources: Plugin = { name: 'mutants', enforce: 'pre', transform: (source, path) => rewrite(path, source) };
  const workers = new Map<string, TestWorker>();
  let last: TestWorker | undefined;
  return {
    async run(job, timeoutMs) {
      const project = projectOf(job.file);
      const key = ['isolated', 'sources', 'integration-timers'].includes(project) ? job.file : project;
      last = workers.get(key) ?? (await TestWorker.create(project === 'sources' ? sources : bundle, job.file));
      workers.set(key, last);
      return last.run(job, timeoutMs);
    },
    reset: async () => last?.reset(),
  };
}
