import { createInterface } from 'node:readline/promises';
import { CommandError, NO_EFFECT } from '../output/explain-error.ts';
import type { Context } from './context.ts';

/** Whether there is a person at a terminal to ask. */
export function canConfirm({ shell, output }: Context): boolean {
  return !output.json && (shell?.isInteractive ?? (process.stdin.isTTY && process.stderr.isTTY));
}

/** Asks a question. The answer is empty after Ctrl-D. */
export async function askLine({ shell, signal }: Context, prompt: string): Promise<string> {
  return (await (shell ? shell.ask(prompt) : ask(prompt, signal)))?.trim() ?? '';
}

/** Asks a question. @throws CommandError CANCELLED unless the answer is yes. */
export async function confirm(context: Context, question: string): Promise<void> {
  if (/^y(es)?$/i.test(await askLine(context, `${question} [y/N] `))) return;
  throw new CommandError('CANCELLED', 'the answer was not yes', undefined, { effect: NO_EFFECT });
}

/** The terminal edits the line, so that Ctrl-C stays a signal. Undefined after Ctrl-D. */
async function ask(prompt: string, signal: AbortSignal): Promise<string | undefined> {
  using lines = createInterface({ input: process.stdin, terminal: false, signal });
  process.stderr.write(prompt);
  for await (const line of lines) return line;
  process.stderr.write('\n');
  signal.throwIfAborted();
  return undefined;
}
