/** The values of flags that name a moment in the past, such as `--at` and `--since`. */
import { isZklError } from '@zkl/client-sdk';
import { type ChangeListing, listChanges } from '@zkl/client-sdk/internal/tools';
import { clockProblem, parseZxidOrTime } from '@zkl/server/internal/command-line';
import type { Until } from '@zkl/server/backup';
import { counterOf, epochOf, formatZxid, hexZxid } from '../base/format-zxid.ts';
import { callOptions, type Context } from '../framework/context.ts';
import type { TypedZxid } from '../framework/arguments/option-parsers.ts';
import { escapeName } from '../output/format-value.ts';
import { UsageError } from '../output/explain-error.ts';

/** For a text such as `9:30`, `ambiguity` is the error to throw unless that write exists. */
export type GivenMoment = Until & { readonly ambiguity?: UsageError };

/** Parses a zxid or a time. @throws UsageError */
export function parseMoment(option: string, text: string): GivenMoment {
  const refusal = (problem: string): UsageError =>
    new UsageError(`${option} ${escapeName(text)}: ${problem}`, '`history <path> -R` lists zxids and times.');
  const read = parseZxidOrTime(text, Date.now());
  if ('problem' in read) throw refusal(read.problem);
  if ('timeMs' in read) return read;
  const zxid = { epoch: epochOf(read.zxid), counter: counterOf(read.zxid) };
  return read.mayBeClock ? { zxid, ambiguity: refusal(clockProblem(read.zxid)) } : { zxid };
}

/** Converts a zxid of the server's packages to the form that the client uses. */
export function toBigint({ epoch, counter }: { readonly epoch: number; readonly counter: number }): bigint {
  return (BigInt(epoch) << 32n) | BigInt(counter);
}

/**
 * Refuses a zxid after the last write. Also refuses one that could be a time of day, unless the
 * cluster shows that it has that write.
 */
export async function requirePast(context: Context, root: string, moment?: GivenMoment): Promise<void> {
  if (moment === undefined || !('zxid' in moment)) return;
  const { ambiguity } = moment;
  const at = toBigint(moment.zxid);
  const present = await lastWrite(context, root, at);
  if (ambiguity === undefined) return requireNotAfter(at, present);
  if (!(await hasWrite(context, root, at, present))) throw ambiguity;
  noteClock(context, at);
}

/** Like {@link requirePast}, for a flag that takes no time. A past `9:30` gets only a note. */
export async function requirePastZxid(context: Context, root: string, typed?: TypedZxid): Promise<void> {
  if (typed === undefined) return;
  const present = await lastWrite(context, root, typed.zxid);
  requireNotAfter(typed.zxid, present);
  if (typed.mayBeClock && epochOf(typed.zxid) !== epochOf(present)) noteClock(context, typed.zxid);
}

/** @throws UsageError if `at` is after `last`, the zxid of the last write. */
export function requireNotAfter(at: bigint, last: bigint): void {
  if (at <= last) return;
  throw new UsageError(
    `zxid ${formatZxid(at)} is after the last write, ${formatZxid(last)}`,
    'Check that it is a zxid of this cluster, and not a time. `history <path> -R` lists zxids and times.',
  );
}

/**
 * The zxid of the last write, or of an earlier one that is at least `wanted`. A local read needs no
 * quorum, but only a linearizable one tells a lagging server from a zxid that does not exist.
 */
async function lastWrite(context: Context, root: string, wanted: bigint): Promise<bigint> {
  const client = await context.connection.client();
  const read = async (consistency: 'local' | 'linearizable'): Promise<bigint> =>
    (await client.multiRead([{ get: root }], { consistency, ...callOptions(context) })).zxid;
  const applied = await read('local');
  return applied >= wanted ? applied : read('linearizable');
}

function noteClock({ output }: Context, at: bigint): void {
  output.note(`${epochOf(at)}:${counterOf(at)} is read as the zxid ${hexZxid(at)}, not as a time of day`);
}

async function hasWrite(context: Context, root: string, at: bigint, present: bigint): Promise<boolean> {
  const client = await context.connection.client();
  const call = callOptions(context);
  // The counters of an epoch have no gaps.
  const implies = (zxid: bigint): boolean => zxid >= at && epochOf(zxid) === epochOf(at);
  const isShown = ({ epochEnds, rememberedAfter, changes }: ChangeListing): boolean =>
    [rememberedAfter, ...epochEnds].some(implies) || changes.some(({ zxid }) => implies(zxid));
  if (implies(present)) return true;
  if (at > present) return false;
  const listing = await listChanges(client, root, present, isShown, call).catch((error: unknown) => {
    if (!isZklError(error, 'NO_AUTH')) throw error;
  });
  return listing !== undefined && isShown(listing);
}
