import type { IntendedChange } from './verdict.js';

/** The tests of `PREVIOUS_RELEASE` that fail on purpose. Empty the list when that changes. */
export const INTENDED_CHANGES: readonly IntendedChange[] = [
  {
    file: 'tests/docs/reference-pages.test.ts',
    test: 'keeps the reference of errors as the table has it',
    reason: 'One link differs, because the reference of the client is split into pages.',
  },
  {
    file: 'tests/docs/reference-pages.test.ts',
    test: 'keeps the reference of options as the schema has it',
    reason: 'The text of `limits.connectionsMax` adds that TLS connections are refused near the memory limit.',
  },
  {
    file: 'tests/sdk/arguments.test.ts',
    test: 'lists every public function that has a parameter',
    reason: '`checkJobDefinition` is a new export.',
  },
  {
    file: 'tests/sdk/contract/complete.test.ts',
    test: 'the table has a row for every exported recipe, decorator and adapter',
    reason: '`checkJobDefinition` is a new export.',
  },
  {
    file: 'tests/sdk/lock-turns.test.ts',
    test: 'a client requests no handover notifications while its locks are free, and requests them again after contention',
    reason: 'A client always asks for its turn, because a wrong guess that a lock is free cost more than the request.',
  },
];
