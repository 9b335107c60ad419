import { createInterface } from 'node:readline';

/** A script may have a terminal at which nobody answers. It must then go on as without one. */
const ANSWER_TIMEOUT_MS = 120_000;

/** Asks on a terminal. Resolves with true for an explicit "no", and undefined without an answer. */
export async function confirmNoRestore(question: string): Promise<boolean | undefined> {
  if (!process.stdin.isTTY || !process.stderr.isTTY) return undefined;
  console.error(`${question} If unsure, say yes. [yes/no]`);
  using lines = createInterface({ input: process.stdin });
  setTimeout(() => lines.close(), ANSWER_TIMEOUT_MS).unref();
  for await (const line of lines) return /^no?$/i.test(line.trim());
  return undefined;
}
