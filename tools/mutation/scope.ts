/** Selects the sources to mutate. */
import { findFiles } from '../testing/tiers.js';
import type { Mutant } from './mutants.js';

/**
 * Code outside the consensus core where a bug loses data or events, makes a read stale, gives a
 * lock two holders, grants access, or reports a failed program as successful.
 */
export const DEFAULT_PATHS = [
  'packages/client-sdk/src/recipes',
  'packages/client-sdk/src/engine/work',
  'packages/client-sdk/src/engine/handover.ts',
  'packages/client-sdk/src/client/session',
  'packages/log-store/src',
  'packages/client-sdk/src/engine/stream/operation-pipeline.ts',
  'packages/client-sdk/src/engine/stream/pending-writes.ts',
  'packages/client-sdk/src/engine/stream/write-identity.ts',
  'packages/state-machine/src/exactly-once',
  'packages/state-machine/src/rules/transaction-applier.ts',
  'packages/state-machine/src/store/undo-log.ts',
  'packages/server/src/security/auth',
  'packages/client-sdk/src/backup',
  'packages/server/src/backup',
  'packages/server/src/restore-server.ts',
  'packages/server/src/coordination',
  'packages/state-machine/src/snapshot',
  'packages/state-machine/src/history',
  'packages/consensus/src/node',
  'packages/cli/src/child-process/user-command.ts',
  'packages/cli/src/commands/locks/held-command.ts',
  'packages/cli/src/commands/locks/lock-command.ts',
  'packages/cli/src/commands/locks/elect-command.ts',
  'packages/cli/src/commands/schedules/schedule-command.ts',
  'packages/cli/src/commands/znodes/watch-runs.ts',
  'packages/cli/src/undo',
];

/** These select the processes to kill, so a mutant could kill every process of the user. */
const NEVER_MUTATED = /^packages\/cli\/src\/(?:child-process\/(?!user-command)|cluster\/process-)/;

const SOURCES = findFiles(/^packages\/[^/]+\/src\/(?!testing\/|gen\/).*(?<!\.test|\.bench|\.d)\.ts$/).filter(
  (file) => !NEVER_MUTATED.test(file),
);

/** @param path - A file or directory. Lines after a colon are ignored. */
export const isBelow = (file: string, path: string): boolean =>
  `${file}/`.startsWith(path.replace(/\/?(?::.*)?$/, '/'));

export const findSources = (paths: readonly string[]): string[] =>
  SOURCES.filter((file) => paths.some((path) => isBelow(file, path)));

/** @param path - A directory, a file, or lines as in `file.ts:10` and `file.ts:10-20`. */
export function isWithin(mutant: Mutant, path: string): boolean {
  const [first = 0, last = first] = path.split(':')[1]?.split('-').map(Number) ?? [0, Infinity];
  return mutant.line >= first && mutant.line <= last && isBelow(mutant.path, path);
}
