import { isZklError } from '@zkl/client-sdk';
import * as fc from 'fast-check';
import { parseRecord } from '../../../packages/client-sdk/src/recipes/schedule/record/job-record.ts';
import type { JobZnodes } from '../../../packages/client-sdk/src/recipes/schedule/record/job-znodes.ts';
import { jobStatusOf } from '../../../packages/client-sdk/src/recipes/schedule/admin/job-status.ts';
import { bytesOfText, must, textOf, type FuzzTarget } from '../engine/target.ts';

const time = fc.integer({ min: 0, max: 2 ** 42 });
const run = fc.record({
  scheduledAt: time,
  attempts: fc.nat(3),
  outcome: fc.constantFrom('succeeded', 'failed', 'skipped'),
  error: fc.string(),
});

const records: FuzzTarget = {
  name: 'job-records',
  covers: [
    'packages/client-sdk/src/recipes/schedule/record/job-record.ts',
    'packages/client-sdk/src/recipes/internal/parse-object.ts',
  ],
  valid: fc
    .record({ nextAt: time, plannedAt: time, current: run, runs: fc.array(run, { maxLength: 3 }) })
    .map((fields) => bytesOfText(JSON.stringify({ format: 1, cron: '0 3 * * *', timeZone: 'UTC', ...fields }))),
  run: (input) => {
    const znodes = { text: textOf(input), stat: { mtime: 0 }, instances: [], pauses: [] } as unknown as JobZnodes;
    const { problems } = jobStatusOf('job', '/job', znodes, 2 ** 41);
    try {
      return parseRecord(znodes.text, '/job') === undefined ? 'empty' : 'record';
    } catch (error) {
      must(isZklError(error, 'INVALID_VALUE') && problems[0]?.kind === 'damaged', 'a damaged record is not reported');
      return 'damaged';
    }
  },
};

/** The fuzz target for the record of a scheduled job, which any authorized client can write. */
export const scheduleTargets: readonly FuzzTarget[] = [records];
