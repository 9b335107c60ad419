import { explainError, formatExplanation } from './explain-error.ts';
import type { Output } from './output.ts';

/**
 * Shows an error: what happened, whether a write took effect, what to do.
 *
 * @returns The exit code.
 */
export function showError(
  output: Output,
  error: unknown,
  about: {
    readonly command?: string;
    readonly isWrite: boolean;
    readonly unknownHint?: string | undefined;
    readonly isLocal?: boolean;
    /** Completes the commands in the hint, where a person reads it. */
    readonly spell?: (hint: string) => string;
  },
): number {
  const explanation = explainError(error, about.isWrite, about.unknownHint, about.isLocal, about.command);
  output.error({ command: about.command, ...explanation.json }, () => {
    const { hint } = explanation;
    return formatExplanation({ ...explanation, hint: hint && (about.spell?.(hint) ?? hint) }, output.style);
  });
  return explanation.exitCode;
}
