/** Source files that keep one promise, and the tests that must notice when it is broken. */
export interface Group {
  /** The other paths are relative to this directory. */
  readonly directory: string;
  /** `name.ts`, or `name.ts:10-50` for a range of lines. */
  readonly sources: readonly string[];
  /** They run once for each mutant, so they must be fast and start no process. */
  readonly tests: readonly string[];
}

export const GROUPS: Readonly<Record<string, Group>> = {
  'write-window': {
    directory: 'packages/server/src/coordination/request',
    sources: ['write-window.ts'],
    tests: ['write-window.test.ts'],
  },
  'change-archive': {
    directory: 'packages/state-machine/src/history',
    sources: ['change-archive.ts'],
    tests: ['past-versions.test.ts'],
  },
};
