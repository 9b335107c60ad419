import { explainError, formatExplanation } from './explain-error.js';
import type { Output } from './output.js';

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
  },
): number {
  const explanation = explainError(error, about.isWrite, about.unknownHint, about.isLocal, about.command);
  output.error({ command: about.command, ...explanation.json }, () => formatExplanation(explanation, output.style));
  return explanation.exitCode;
}
