import { CommandError, EXIT_USAGE, NO_EFFECT } from '../output/explain-error.ts';

/** An export or a directory cannot be used. `place` is such as `app.json, line 3, column 5`. */
export function invalidInput(place: string, problem: string, hint: string): CommandError {
  return new CommandError('INVALID_INPUT', `${place}: ${problem}`, hint, { effect: NO_EFFECT, exitCode: EXIT_USAGE });
}

/** The command stopped before its first write. */
export function refused(code: string, message: string, hint: string): CommandError {
  return new CommandError(code, message, hint, { effect: NO_EFFECT });
}
