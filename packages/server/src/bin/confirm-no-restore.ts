import { createInterface } from 'node:readline';

/** A script may have a terminal at which nobody answers. It must then get the refusal. */
const ANSWER_TIMEOUT_MS = 120_000;

/** Asks the operator on a terminal. Resolves with true only for an explicit "no". */
export async function confirmNoRestoreSince(timeMs: number): Promise<boolean> {
  if (!process.stdin.isTTY || !process.stderr.isTTY) return false;
  const time = new Date(timeMs).toISOString();
  console.error(`Was this cluster restored or imported after ${time}, on any machine? If unsure, say yes. [yes/no]`);
  using lines = createInterface({ input: process.stdin });
  setTimeout(() => lines.close(), ANSWER_TIMEOUT_MS).unref();
  for await (const line of lines) return /^no?$/i.test(line.trim());
  return false;
}
