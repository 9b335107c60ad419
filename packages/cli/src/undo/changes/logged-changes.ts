/** Lists the changes of a subtree from the log in a directory, as the servers do from memory. */
import type { ChangeListing, PastChange } from '@zkl/client-sdk/internal/tools';
import type { ChangeVisitor, Moment } from '@zkl/server/backup';
import { counterOf, epochOf } from '../../base/format-zxid.ts';
import type { Context } from '../../framework/context.ts';
import { isBelow, toAbsolute, toRelative } from '../../transfer/subtree-entry.ts';
import { toBigint } from '../../transfer/point-in-time-options.ts';
import { pathInBackup, readerOf } from '../../transfer/read-backup.ts';

type ChangeView = Parameters<ChangeVisitor['onChange']>[0];

/** The approximate memory of a change, apart from its path and its previous data. */
const OVERHEAD_BYTES = 400;

export class LoggedChanges {
  readonly #root: string;
  /** The root as the log names it, which includes a chroot. */
  readonly #stored: string;
  readonly #bytesMax: number;
  #changes: PastChange[] = [];
  #bytes = 0;
  /** It has every change after `#start`, up to `#through`. */
  #start = { zxid: 0n, timeMs: 0 };
  #through = 0n;

  /** @param bytesMax - Beyond this, the older half of the changes is dropped. */
  constructor(context: Context, root: string, bytesMax = Infinity) {
    this.#root = root;
    this.#stored = pathInBackup(context, root);
    this.#bytesMax = bytesMax;
  }

  /** Reads the changes after a zxid. @throws BackupError */
  static async read(context: Context, root: string, from: string, at: bigint): Promise<LoggedChanges> {
    const log = new LoggedChanges(context, root);
    const since = { zxid: { epoch: epochOf(at), counter: counterOf(at) } };
    const { to } = await (
      await readerOf(from)
    ).replay(from, since, {
      onState: (state) => log.restart({ zxid: state.appliedZxid, timeMs: state.lastWriteMs }),
      onEarlierChange: () => context.signal.throwIfAborted(),
      onChange: (view) => {
        context.signal.throwIfAborted();
        log.add(view);
      },
      onGap: () => undefined,
    });
    if (log.#start.zxid < at) log.#start = { zxid: at, timeMs: 0 };
    log.#through = toBigint(to.zxid);
    return log;
  }

  get listing(): ChangeListing {
    const { zxid: rememberedAfter, timeMs: sinceMs } = this.#start;
    const changes = this.#changes.filter(({ zxid }) => zxid > rememberedAfter);
    return { changes, rememberedAfter, sinceMs, partialThrough: 0n, epochEnds: [] };
  }

  /** Forgets the changes up to a moment, at which the log begins or continues after a gap. */
  restart({ zxid, timeMs }: Moment): void {
    [this.#start, this.#changes, this.#bytes] = [{ zxid: toBigint(zxid), timeMs }, [], 0];
  }

  add(view: ChangeView): void {
    const { path: stored } = view;
    if (view.isEphemeral || (stored !== this.#stored && !isBelow(stored, this.#stored))) return;
    const change = toChange(view, toAbsolute(this.#root, toRelative(this.#stored, stored)));
    this.#changes.push(change);
    this.#bytes += bytesOf(change);
    if (this.#bytes <= this.#bytesMax) return;
    const { zxid, timeMs } = this.#changes[this.#changes.length >> 1]!;
    this.#start = { zxid, timeMs };
    this.#changes = this.#changes.filter((each) => each.zxid > zxid);
    this.#bytes = this.#changes.reduce((sum, each) => sum + bytesOf(each), 0);
  }

  /** Puts these changes before those of the servers, unless some in between would be missing. */
  before(later: ChangeListing): ChangeListing {
    const earlier = this.listing;
    const end = this.#through;
    if (end < later.rememberedAfter || earlier.rememberedAfter > later.rememberedAfter) return later;
    // The end of a former leader's log may never have been committed.
    if (later.epochEnds.some((last) => epochOf(last) === epochOf(end) && last < end)) return later;
    const rest = later.changes.filter(({ zxid }) => zxid > end);
    return {
      ...later,
      changes: [...earlier.changes, ...rest],
      rememberedAfter: earlier.rememberedAfter,
      sinceMs: earlier.sinceMs,
      partialThrough: later.partialThrough > end ? later.partialThrough : 0n,
    };
  }
}

function toChange(view: ChangeView, path: string): PastChange {
  const { type, timeMs, caller, author, deletedAttributes: attributes } = view;
  const deleted = attributes && {
    $typeName: 'zkl.v1.DeletedZnode' as const,
    ...attributes,
    ttlMs: BigInt(attributes.ttlMs),
    expired: view.isExpiry,
    afterEphemeral: view.isAfterEphemeral,
  };
  const data = { dataLength: view.data?.length ?? 0, previousData: view.previousData?.slice() ?? null };
  return { type, path, zxid: toBigint(view.zxid), timeMs, caller, author, deleted, ...data };
}

function bytesOf({ path, previousData }: PastChange): number {
  return OVERHEAD_BYTES + path.length + (previousData?.length ?? 0);
}
