/** The writes that the user has named. `undo` takes back these, and never chooses others. */
import type { ChangeListing, PastChange } from '@zkl/client-sdk/internal/tools';
import { hexZxid } from '../base/format-zxid.ts';
import { commandLine } from '../framework/hints/format-suggested-command.ts';
import type { Context } from '../framework/context.ts';
import { UsageError } from '../output/explain-error.ts';
import { refused } from '../transfer/errors.ts';

/** The writes after `at`, up to and including `to`, of the clients in `by`. */
export interface Selection {
  readonly at: bigint;
  readonly to?: bigint | undefined;
  readonly by?: ReadonlySet<bigint> | undefined;
}

export function isSelected({ at, to, by }: Selection, write: Pick<PastChange, 'zxid' | 'author'>): boolean {
  return write.zxid > at && write.zxid <= (to ?? write.zxid) && by?.has(write.author) !== false;
}

/** Whether later writes can stay, as in `git revert`. `--at` alone takes back all of them. */
export function isRevert({ to, by }: { readonly to?: unknown; readonly by?: unknown }): boolean {
  return to !== undefined || by !== undefined;
}

/** The options of `undo` that name these writes. */
export function optionsOf({ at, to, by }: Selection): string[] {
  const end = to === undefined ? [] : ['--to', hexZxid(to)];
  return ['--at', hexZxid(at), ...end, ...(by ? ['--by', [...by].map(hexZxid).join()] : [])];
}

/** The command that takes these writes back, in backticks and ready to be pasted. */
export function undoHint(context: Context, path: string, selection: Selection, ...options: readonly string[]): string {
  return commandLine(context, ['undo', path, ...optionsOf(selection), ...options]);
}

/** @throws UsageError */
export function parseAuthors(text: string): ReadonlySet<bigint> {
  const words = text.split(',');
  if (words.every((word) => /^0x[\da-f]{1,16}$/i.test(word) && BigInt(word) > 0n)) return new Set(words.map(BigInt));
  throw new UsageError(
    '--by needs a client such as 0x100000004, or several with commas between them; nothing was changed',
    '`history <path> -R` shows the client of each change.',
  );
}

/** @throws CommandError unless the listing has every change that a revert must know. */
export function requireChanges(listing: ChangeListing, { at }: Selection): ChangeListing {
  const otherwise = 'With --at alone, `undo` takes back all later writes.';
  if (listing.rememberedAfter <= at) return listing;
  throw refused(
    'HISTORY_GONE',
    `--to and --by need every change since zxid ${hexZxid(at)}, but they are known only after ${hexZxid(listing.rememberedAfter)}`,
    `Pass --from with a directory of \`backup follow\`, or a new copy of a data directory, whose log reaches that far. ${otherwise}`,
  );
}

/** A mistyped client or range must not end with "no changes". @throws CommandError NO_CHANGE */
export function requireWrites({ changes }: ChangeListing, selection: Selection): void {
  const writers = new Set(changes.filter((each) => isSelected(selection, each)).map(({ author }) => author));
  const idle = [...(selection.by ?? [])].find((author) => !writers.has(author));
  if (idle === undefined && writers.size > 0) return;
  const what = `${idle === undefined ? 'no client has changed anything' : `client ${hexZxid(idle)} has changed nothing`} there`;
  throw refused('NO_CHANGE', `${what} in that range`, 'Copy the options of a line in `history <path> -R`.');
}
