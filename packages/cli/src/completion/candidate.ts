/** One way to complete a word. */
export interface Candidate {
  /** The whole word, unquoted. It starts with what was typed. */
  readonly text: string;
  /** Whether the word usually continues, as after a directory, so that no space is added. */
  readonly isPartial?: boolean;
  /** Shown beside the candidate by zsh and fish. */
  readonly summary?: string;
}

/** Limits on the number of names and on the wait for the cluster, so that Tab never hangs. */
export const NAMES_MAX = 200;
export const COMPLETION_TIMEOUT_MS = 1_000;

/** The longest text with which both start. */
export function commonPrefix(a: string, b: string): string {
  let length = 0;
  while (length < a.length && a[length] === b[length]) length += 1;
  return a.slice(0, length);
}
