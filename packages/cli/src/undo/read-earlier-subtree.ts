import type { Context } from '../framework/context.ts';
import { CommandError } from '../output/explain-error.ts';
import type { Entry } from '../transfer/subtree-entry.ts';
import { refused } from '../transfer/errors.ts';
import { type GivenMoment, requirePast, toBigint } from '../transfer/point-in-time-options.ts';
import { readSubtree, Source } from '../transfer/read-source.ts';
import { sorted } from '../transfer/sorted-spool.ts';
import { earlierZxid, partialNote, reaches } from './restore-point.ts';
import { RecentChanges } from './changes/recent-changes.ts';

/**
 * The subtree for `export --at`, as far back as `undo` reaches. A watch from that zxid is tried
 * first, because it needs less memory.
 */
export async function readEarlierSource(context: Context, root: string, until: GivenMoment): Promise<Source> {
  await requirePast(context, root, until);
  let gone: CommandError | undefined;
  try {
    if ('zxid' in until) return await Source.read(context, root, toBigint(until.zxid));
  } catch (error) {
    if (!(error instanceof CommandError) || error.code !== 'HISTORY_GONE') throw error;
    gone = error;
  }
  using present = await readSubtree(context, root, { withAttributes: true });
  const recent = await RecentChanges.read(context, present, (listing) => reaches(listing, until));
  if (gone !== undefined && !reaches(recent.listing, until)) throw gone;
  const zxid = earlierZxid(root, recent, until, present.zxid);
  const partial = partialNote(recent.listing, zxid);
  if (partial !== undefined) throw refused('HISTORY_GONE', `the earlier state of ${root} is incomplete`, partial);
  const tree = await sorted<Entry>(async (spool) => {
    for (const entry of recent.rewind(present, zxid)) spool.add(entry);
  });
  return Source.of({ ...tree, root, zxid, notes: [] }, zxid);
}
