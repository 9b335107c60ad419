/** What `test-worker.ts` and `runner.ts` send each other, as lines of JSON. */

export interface Job {
  readonly file: string;
  /** The names of the tests to run, until one fails. By default all tests run to the end. */
  readonly tests?: readonly string[];
  readonly mutant?: number;
  /** Leaves the mutant off, to check that the tests pass without it. */
  readonly isControl?: boolean;
}

/** `abort` fails the running tests, so that their hooks can clean up. */
export type Request = Job | 'abort';

export type Report =
  | { readonly kind: 'ready'; readonly pid: number }
  | { readonly kind: 'loaded' | 'done' }
  | { readonly kind: 'started'; readonly test: string }
  | { readonly kind: 'passed'; readonly test: string; readonly mutants: readonly number[] }
  | { readonly kind: 'failed'; readonly test?: string };
