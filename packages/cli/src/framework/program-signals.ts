import { closeSync, constants, openSync } from 'node:fs';
import { isatty } from 'node:tty';

/** Tells a `zkl` within a job, which has no controlling terminal, that the outer one has one. */
export const TERMINAL_VARIABLE = '_ZKL_HAS_TERMINAL';

/** A terminal that has been closed no longer looks like one, so this is decided at the start. */
export const hasTerminal: boolean =
  TERMINAL_VARIABLE in process.env || [0, 1, 2].some((descriptor) => isatty(descriptor)) || hasControllingTerminal();

function hasControllingTerminal(): boolean {
  try {
    closeSync(openSync('/dev/tty', constants.O_RDONLY | constants.O_NONBLOCK));
    return true;
  } catch {
    return false;
  }
}

/**
 * The signals that ask a user's program to reopen its logs or to reload, and that `zkl` only passes
 * on. On a terminal, and on Windows, SIGHUP means instead that the window was closed.
 */
export const PROGRAM_SIGNALS: readonly NodeJS.Signals[] =
  process.platform === 'win32' ? [] : ['SIGUSR1', 'SIGUSR2', ...(hasTerminal ? [] : (['SIGHUP'] as const))];
