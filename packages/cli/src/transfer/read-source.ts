import { findPathProblem } from '@zkl/client-sdk/inspect';
import { callOptions, type Context } from '../framework/context.ts';
import { escapeName } from '../output/format-value.ts';
import { CommandError, missingZnodeHint, UsageError } from '../output/explain-error.ts';
import { hexZxid } from '../base/format-zxid.ts';
import { type Entry, toAbsolute } from './subtree-entry.ts';
import { Examples, progress } from './print-progress.ts';
import { isCopiedItem } from './copied-queue-items.ts';
import { findSkippedSequences } from './sequence-counters.ts';
import { readSnapshot, type Snapshot, type SnapshotOptions } from './read-live-subtree.ts';

/** Checks a path before any long work starts. @throws UsageError */
export function requirePath(path: string): void {
  const problem = findPathProblem(path);
  if (problem !== undefined) throw new UsageError(`the path "${path}" ${problem}`, 'See `help` for the usage.');
}

/** Reads a snapshot, and shows progress if that takes long. */
export async function readSubtree(
  context: Context,
  root: string,
  options: Pick<SnapshotOptions, 'at' | 'withAttributes' | 'withZxids'>,
): Promise<Snapshot> {
  const onProgress = progress(context.output, (count) => `read ${count} znodes of ${escapeName(root)}`);
  return readSnapshot(await context.connection.client(), root, { ...options, call: callOptions(context), onProgress });
}

/**
 * The subtree that `export`, `cp` or `mv` reads. Iterating it skips ephemeral znodes, and
 * the counters that a copy reaches by itself.
 */
export class Source implements Iterable<Entry>, Disposable {
  readonly snapshot: Snapshot;
  /** These describe the latest pass, so they are complete once that has ended. */
  count = 0;
  ephemerals = new Examples();
  quotas = new Examples();
  acls = new Examples();
  /**
   * If set, it collects the znodes without a sequential child, whose counters are then left out.
   * Every deleted child raises a counter, so equal trees would otherwise give different exports.
   */
  omittedSequences: Examples | undefined;

  readonly #skippedSequences: ReadonlyMap<number, boolean>;

  constructor(snapshot: Snapshot) {
    this.snapshot = snapshot;
    this.#skippedSequences = findSkippedSequences(snapshot);
  }

  /** @throws CommandError NO_NODE, and what `readSnapshot` throws. */
  static async read(context: Context, root: string, at?: bigint): Promise<Source> {
    return Source.of(await readSubtree(context, root, { at, withAttributes: true }), at);
  }

  /** Takes over a snapshot. @throws CommandError NO_NODE if it is empty. */
  static of(snapshot: Snapshot, at: bigint | undefined): Source {
    const { root } = snapshot;
    const [top] = snapshot;
    if (top !== undefined) return new Source(snapshot);
    snapshot[Symbol.dispose]();
    if (at === undefined) throw new CommandError('NO_NODE', `there is no znode ${root}`, missingZnodeHint(root));
    const what = `there was no znode ${root} at zxid ${hexZxid(at)}`;
    throw new CommandError('NO_NODE', what, 'Check the path and the zxid with `history <path>`.');
  }

  *[Symbol.iterator](): Generator<Entry> {
    [this.count, this.ephemerals, this.quotas, this.acls] = [0, new Examples(), new Examples(), new Examples()];
    this.omittedSequences &&= new Examples();
    const { root } = this.snapshot;
    for (const entry of this.snapshot) {
      if (entry.ephemeral) {
        this.ephemerals.add(toAbsolute(root, entry.path));
        continue;
      }
      if (entry.hasQuota) this.quotas.add(toAbsolute(root, entry.path));
      if (entry.hasAcl) this.acls.add(toAbsolute(root, entry.path));
      const position = this.count++;
      // The mark of a copied item is no counter, and says nothing about the next copy.
      const isMarked = entry.sequence !== undefined && isCopiedItem(toAbsolute(root, entry.path), entry);
      const isQueue = isMarked ? undefined : this.#skippedSequences.get(position);
      if (isQueue === false) this.omittedSequences?.add(toAbsolute(root, entry.path));
      const isCarried = this.omittedSequences ? isQueue === true : isQueue !== undefined;
      yield isCarried || entry.sequence === undefined ? entry : { ...entry, sequence: undefined };
    }
  }

  /** What a copy of the subtree lacks. */
  get notes(): string[] {
    const { ephemerals, quotas, omittedSequences: omitted, snapshot } = this;
    return [
      ...(ephemerals.count > 0 ? [`Left out ${ephemerals.describe('ephemeral znode')}.`] : []),
      ...(quotas.count > 0 ? [`Left out ${quotas.describe('quota')}: see \`quota\` and \`quota set\`.`] : []),
      ...(omitted?.count
        ? [
            `Left out the sequence counter of ${omitted.describe('znode')} without sequential children: see --all-counters.`,
          ]
        : []),
      ...snapshot.notes,
    ];
  }

  [Symbol.dispose](): void {
    this.snapshot[Symbol.dispose]();
  }
}
