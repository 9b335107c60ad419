import type { ServerOptions } from './resolve-options.ts';

/** A warning about an option whose value is valid but probably a mistake. */
export interface OptionWarning {
  readonly key: string;
  /** What is suspicious about the value, and how to fix it. Never contains a secret. */
  readonly warning: string;
}

/**
 * Finds option values that are valid but rarely intended. The server logs a warning for each at
 * startup, and uses the value unchanged.
 */
export function optionWarnings({ peerSecret, dataFolder }: ServerOptions): OptionWarning[] {
  const warnings: OptionWarning[] = [];
  const secretSpace = peerSecret === undefined ? undefined : spaceAround(peerSecret);
  if (secretSpace !== undefined) {
    const warning = `the secret ${secretSpace}, which is part of the secret: remove it, or make sure that every server has it`;
    warnings.push({ key: 'peerSecret', warning });
  }
  const folderSpace = spaceAround(dataFolder);
  if (folderSpace !== undefined) {
    warnings.push({ key: 'dataFolder', warning: `the data directory ${JSON.stringify(dataFolder)} ${folderSpace}` });
  }
  if (dataFolder === '~' || dataFolder.startsWith('~/')) {
    const warning = `only a shell expands "~" to the home directory, so the server uses a directory named "~": give the full path`;
    warnings.push({ key: 'dataFolder', warning });
  }
  return warnings;
}

function spaceAround(text: string): string | undefined {
  if (/[\r\n]$/.test(text)) return 'ends with a line break';
  if (/^\s/.test(text)) return 'starts with whitespace';
  return /\s$/.test(text) ? 'ends with whitespace' : undefined;
}
