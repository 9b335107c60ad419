import { hexZxid } from '../base/zxid.js';
import type { Context } from '../framework/context.js';
import { commandLine } from '../output/command-line.js';

/** The command that brings `path` back to the zxid `at`, in backticks and ready to be pasted. */
export function undoLine({ shell }: Context, path: string, at: bigint, ...options: readonly string[]): string {
  return commandLine(['undo', path, '--at', hexZxid(at), ...options], shell !== undefined);
}
