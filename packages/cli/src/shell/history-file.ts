import { readFile } from 'node:fs/promises';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { TextDecoder } from 'node:util';
import { replaceFile } from '../base/replace-file.ts';
import { decodeText } from '../base/decode-text.ts';

/** The number of lines that the history file keeps, and the maximum length of a line. */
export const HISTORY_LINES_MAX = 1_000;
export const HISTORY_LINE_CHARACTERS_MAX = 4_096;

/** The path of the shell's history file: `ZKL_HISTORY`, or else `~/.zkl_history`. */
export function historyPath(environment: NodeJS.ProcessEnv): string {
  return environment.ZKL_HISTORY ?? join(homedir(), '.zkl_history');
}

/**
 * Reads the lines, oldest first. A missing or unreadable file counts as empty, so that the shell
 * can still start.
 */
export async function loadHistory(path: string): Promise<string[]> {
  try {
    const bytes = await readFile(path);
    // An editor may have saved the file in a legacy encoding. Decode it anyway: the file is
    // rewritten after every command, so treating it as empty would erase the history.
    const text = decodeText(bytes) ?? new TextDecoder('windows-1252').decode(bytes);
    return text
      .split(/\r\n?|\n/)
      .filter((line) => line !== '')
      .slice(-HISTORY_LINES_MAX);
  } catch {
    return [];
  }
}

/**
 * Appends lines and keeps the newest 1,000. Rereads the file first, because another shell may have
 * added lines. Only the owner can read the file, because commands can contain sensitive values.
 *
 * @returns false if the file could not be written. Never throws.
 */
export async function appendHistory(path: string, lines: readonly string[]): Promise<boolean> {
  const added = lines.filter(
    (line) => line !== '' && !line.includes('\n') && line.length <= HISTORY_LINE_CHARACTERS_MAX,
  );
  if (added.length === 0) return true;
  try {
    const all = [...(await loadHistory(path)), ...added].slice(-HISTORY_LINES_MAX);
    await replaceFile(path, `${all.join('\n')}\n`, { mode: 0o600 });
    return true;
  } catch {
    return false;
  }
}
