import { type Client, isZklError } from '@zkl/client-sdk';
import { type ChangeListing, isJobChild, listChanges, type PastChange } from '@zkl/client-sdk/internal';
import { callOptions, type Context } from '../framework/context.js';
import { type Entry, nameOf, parentOf, toAbsolute } from '../transfer/entry.js';
import type { Snapshot } from '../transfer/snapshot.js';
import { ZnodeChanges } from './znode-changes.js';

/** What one command did: a write, or the transactions of a large import. */
export interface Operation extends Pick<PastChange, 'zxid' | 'timeMs' | 'caller'> {
  readonly counts: Record<PastChange['type'], number>;
  /** The path of one of its changes. */
  readonly example: string;
}

/** A write that is at least this large may be one of several transactions of a command. */
const LARGE_CHANGES = 256;
const LARGE_BYTES = 2 * 1024 * 1024;
/** The longest pause between the transactions of one command. */
const PAUSE_MS_MAX = 2_000;

/** The changes that led to the present state of a subtree, as far as the servers remember them. */
export class RecentChanges {
  readonly znodes: ZnodeChanges;
  /** Undefined if the servers are too old to list changes. */
  readonly listing: ChangeListing | undefined;

  private constructor(present: Snapshot, listing: ChangeListing | undefined) {
    this.listing = listing;
    this.znodes = new ZnodeChanges(present, listing?.changes ?? []);
  }

  /** @param isEnough - Whether one server's change history reaches back far enough. */
  static async read(
    context: Context,
    present: Snapshot,
    isEnough: (listing: ChangeListing) => boolean,
  ): Promise<RecentChanges> {
    const client: Client = await context.connection.client();
    const { root, zxid } = present;
    const call = callOptions(context);
    const listing = await listChanges(client, root, zxid, isEnough, call).catch((error: unknown) => {
      if (!isZklError(error, 'UNIMPLEMENTED')) throw error;
      return undefined;
    });
    const recent = new RecentChanges(present, listing);
    if (!isJobChild(nameOf(root)) || parentOf(root) === '') return recent;
    // The root may belong to a job whose record is outside the subtree.
    const [parent] = (await client.multiRead([{ get: parentOf(root) }], call)).answers;
    if (parent.kind === 'node') recent.znodes.recipes.observe(parentOf(root), { path: '', data: parent.node.data });
    return recent;
  }

  /**
   * The persistent znodes at a zxid, in no particular order. `export --at` gets them from a watch,
   * but that sends a large deletion as one batch, which delays the server's heartbeats.
   */
  *rewind(present: Snapshot, zxid: bigint): Generator<Entry> {
    for (const entry of present) {
      const changes = this.znodes.after(toAbsolute(present.root, entry.path), zxid);
      if (changes.length === 0) yield entry;
      else if (changes.every(({ type }) => type === 'set')) yield { ...entry, data: changes[0]!.before };
    }
    for (const path of this.znodes.paths()) {
      const changes = this.znodes.after(path, zxid);
      const deleted = changes.find((each) => each.deleted)?.deleted;
      if (deleted && changes[0]!.type !== 'created') yield { ...deleted, data: changes[0]!.before };
    }
  }

  /** The operations that `undo` can take back, oldest first. The routine of recipes is left out. */
  operations(): Operation[] {
    const operations: Operation[] = [];
    let write = { zxid: 0n, timeMs: 0, caller: '', changes: 0, bytes: 0 };
    for (const change of this.listing?.changes ?? []) {
      if (this.znodes.isRoutine(change)) continue;
      const { zxid, timeMs, caller, path } = change;
      if (zxid !== write.zxid) {
        const isLarge = write.changes >= LARGE_CHANGES || write.bytes >= LARGE_BYTES;
        if (!isLarge || caller !== write.caller || timeMs - write.timeMs > PAUSE_MS_MAX)
          operations.push({ zxid, timeMs, caller, example: path, counts: { created: 0, set: 0, deleted: 0 } });
        write = { zxid, timeMs, caller, changes: 0, bytes: 0 };
      }
      write.changes += 1;
      write.bytes += change.dataLength + (change.previousData?.length ?? 0);
      operations.at(-1)!.counts[change.type] += 1;
    }
    return operations;
  }
}
