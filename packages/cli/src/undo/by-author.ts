/** `undo --by`: takes back the writes of some clients, and leaves those of all others. */
import { type ChangeListing, isBareContainer, type Policy } from '@zkl/client-sdk/internal';
import { hexZxid } from '../base/zxid.js';
import { UsageError } from '../output/explain-error.js';
import { type Entry, isSameData } from '../transfer/entry.js';
import { refused } from '../transfer/errors.js';
import { type Change, type Circumstances, decide, type Decision, type Versions } from './decide.js';

/** What happens to one znode, and from which of its versions that follows. */
export interface Reverted {
  readonly decision: Decision;
  readonly versions: Versions;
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

/** @throws CommandError unless the listing has the author of every change after `at`. */
export function requireAuthors(listing: ChangeListing, at: bigint): ChangeListing {
  const otherwise = 'Without --by, `undo` takes back the writes of all clients.';
  if (listing.rememberedAfter <= at) return listing;
  throw refused(
    'HISTORY_GONE',
    `--by needs every change since zxid ${hexZxid(at)}, but they are known only after ${hexZxid(listing.rememberedAfter)}`,
    `Pass --from with a directory of \`backup follow\`, or a new copy of a data directory, whose log reaches that far. ${otherwise}`,
  );
}

/** A mistyped client must not end with "no changes". @throws CommandError NO_CHANGE */
export function requireWrites({ changes }: ChangeListing, at: bigint, authors: ReadonlySet<bigint>): void {
  const writers = new Set(changes.filter(({ zxid }) => zxid > at).map(({ author }) => author));
  const idle = [...authors].find((author) => !writers.has(author));
  if (idle === undefined) return;
  const what = `client ${hexZxid(idle)} has changed nothing there after zxid ${hexZxid(at)}`;
  throw refused('NO_CHANGE', what, 'Take --at and the client from one line of the list in `history <path> -R`.');
}

/** Like `decide`, but only the changes of these authors are taken back. */
export function revert(
  authors: ReadonlySet<bigint>,
  policy: Policy,
  all: Versions,
  circumstances: Circumstances,
): Reverted {
  const { changes, now, isNamed } = all;
  const start = changes.findIndex(({ author }) => authors.has(author));
  // A holder may have read the value that goes back, so its token is raised as in any `undo`.
  const isToken = policy.kind === 'latest' && policy.superseding !== undefined && all.parentWrongSince !== undefined;
  if (start < 0 && !isToken) return { decision: unchanged(all), versions: { ...all, past: undefined, changes: [] } };
  /** Whether a plain `undo` would take back this change of another client. */
  const isOfOthers = (change: Change): boolean => {
    if (authors.has(change.author) || isCleanup(change)) return false;
    const attribution = circumstances.attributionOf(change);
    return attribution === 'other' || (attribution === 'unknown' && isNamed);
  };
  const earlier = changes.findLastIndex((change, index) => index < start && isOfOthers(change));
  const later = changes.slice(earlier + 1);
  const versions = earlier < 0 ? all : { ...all, past: stateBefore(later, now), changes: later };
  const decision = decide(policy, versions, circumstances);
  // An earlier `undo` is another client too, but it has left nothing to do.
  if (!later.some(isOfOthers) || !isChange(decision, now)) return { decision, versions };
  // Libraries differ in whether the parents that they create again are null or empty.
  const isEmpty = (entry: Entry | undefined): boolean => entry !== undefined && !entry.data?.length;
  const isBack = decision.isOptional !== true && isEmpty(decision.entry) && isEmpty(now);
  return { decision: { entry: now, remarks: isBack ? [] : ['overwritten'] }, versions };
}

/** A container that the servers have deleted since must return with a child that does. */
function unchanged({ now, past, changes }: Versions): Decision {
  const last = changes.at(-1);
  if (now !== undefined) return { entry: now };
  return { entry: last === undefined ? past : isCleanup(last) ? last.deleted : undefined, isOptional: true };
}

/** Whether the servers have deleted a container or a TTL znode. */
function isCleanup({ author, deleted, isExpiry }: Change): boolean {
  return author === 0n && (isExpiry || deleted?.container === true);
}

function stateBefore(changes: readonly Change[], now: Entry | undefined): Entry | undefined {
  const { type, before } = changes[0]!;
  const znode = changes.find(({ deleted }) => deleted)?.deleted ?? now;
  return type === 'created' ? undefined : znode && { ...znode, data: before };
}

function isChange({ entry, isOptional }: Decision, now: Entry | undefined): boolean {
  if (entry === undefined || isOptional === true) return now !== undefined && !isBareContainer(now);
  return now === undefined || !isSameData(entry, now);
}
