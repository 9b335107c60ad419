import { hexZxid } from '../base/zxid.js';
import type { Context } from '../framework/context.js';
import { commandLine } from '../framework/command-line.js';

/** The command that brings `path` back to the zxid `at`, in backticks and ready to be pasted. */
export function undoLine(context: Context, path: string, at: bigint, ...options: readonly string[]): string {
  return commandLine(context, ['undo', path, '--at', hexZxid(at), ...options]);
}
