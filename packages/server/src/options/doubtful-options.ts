import type { ServerOptions } from './resolve-options.js';

/** A warning about an option whose value is valid but probably a mistake. */
export interface DoubtfulOption {
  readonly key: string;
  /** What is suspicious about the value, and how to fix it. Never contains a secret. */
  readonly doubt: string;
}

/**
 * Finds option values that are valid but rarely intended. The server logs a warning for each at
 * startup, and uses the value unchanged.
 */
export function doubtfulOptions({ peerSecret, dataFolder }: ServerOptions): DoubtfulOption[] {
  const doubts: DoubtfulOption[] = [];
  const secretSpace = peerSecret === undefined ? undefined : spaceAround(peerSecret);
  if (secretSpace !== undefined) {
    const doubt = `the secret ${secretSpace}, which is part of the secret: remove it, or make sure that every server has it`;
    doubts.push({ key: 'peerSecret', doubt });
  }
  const folderSpace = spaceAround(dataFolder);
  if (folderSpace !== undefined) {
    doubts.push({ key: 'dataFolder', doubt: `the data directory ${JSON.stringify(dataFolder)} ${folderSpace}` });
  }
  if (dataFolder === '~' || dataFolder.startsWith('~/')) {
    const doubt = `only a shell expands "~" to the home directory, so the server uses a directory named "~": give the full path`;
    doubts.push({ key: 'dataFolder', doubt });
  }
  return doubts;
}

function spaceAround(text: string): string | undefined {
  if (/[\r\n]$/.test(text)) return 'ends with a line break';
  if (/^\s/.test(text)) return 'starts with whitespace';
  return /\s$/.test(text) ? 'ends with whitespace' : undefined;
}
