import { isDeepStrictEqual } from 'node:util';
import * as fc from 'fast-check';
import {
  formatAssignment,
  formatWorker,
  parseAssignment,
  parseWorker,
} from '../../../packages/client-sdk/src/recipes/partitions/znode-json-formats.ts';
import { bytesOfText, must, textOf, type FuzzTarget } from '../engine/target.ts';

const names = fc.array(fc.string(), { maxLength: 5 });
const assignments = fc.array(fc.tuple(fc.oneof(fc.string(), fc.constant('__proto__')), names), { maxLength: 4 });

const records: FuzzTarget = {
  name: 'partition-records',
  covers: ['packages/client-sdk/src/recipes/partitions/znode-json-formats.ts'],
  valid: fc
    .oneof(
      fc
        .record({ partitions: names.map((list) => new Set(list)), failing: names, hasOtherGroups: fc.boolean() })
        .map(formatWorker),
      assignments.map((entries) => formatAssignment(new Map(entries))),
    )
    .map(bytesOfText),
  run: (input) => {
    const [worker, assignment] = [parseWorker(textOf(input)), parseAssignment(textOf(input))];
    if (worker !== undefined)
      must(isDeepStrictEqual(parseWorker(formatWorker(worker)), worker), 'a worker changes in a round trip');
    if (assignment !== undefined) {
      const again = parseAssignment(formatAssignment(assignment));
      must(isDeepStrictEqual(again, assignment), 'an assignment changes in a round trip');
    }
    return worker !== undefined ? 'worker' : assignment !== undefined ? 'assignment' : 'ignored';
  },
};

/**
 * The fuzz target for the znodes of the recipe `partitions`, which any authorized client can write.
 */
export const partitionTargets: readonly FuzzTarget[] = [records];
