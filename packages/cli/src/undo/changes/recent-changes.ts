import { type Client } from '@zkl/client-sdk';
import { type ChangeListing, isJobChild, listChanges } from '@zkl/client-sdk/internal/tools';
import { callOptions, type Context } from '../../framework/context.ts';
import { type Entry, nameOf, parentOf, toAbsolute } from '../../transfer/subtree-entry.ts';
import type { Snapshot } from '../../transfer/read-live-subtree.ts';
import { type Line, linesOf } from './show-last-changes.ts';
import type { LoggedChanges } from './logged-changes.ts';
import { ZnodeChanges } from './znode-changes.ts';

/** The changes that led to the present state of a subtree, as far as the servers remember them. */
export class RecentChanges {
  readonly znodes: ZnodeChanges;
  readonly listing: ChangeListing;
  readonly #root: string;
  #lines: readonly Line[] | undefined;

  constructor(present: Snapshot, listing: ChangeListing) {
    this.listing = listing;
    this.znodes = new ZnodeChanges(present, listing.changes);
    this.#root = present.root;
  }

  /**
   * @param isEnough - Whether one server's change history, with the log, reaches back far enough.
   * @param log - The changes that come before those of the servers.
   */
  static async read(
    context: Context,
    present: Snapshot,
    isEnough: (listing: ChangeListing) => boolean,
    log?: LoggedChanges,
  ): Promise<RecentChanges> {
    const client: Client = await context.connection.client();
    const { root, zxid } = present;
    const call = callOptions(context);
    const withLog = (listing: ChangeListing): ChangeListing => log?.before(listing) ?? listing;
    const listing = await listChanges(client, root, zxid, (each) => isEnough(withLog(each)), call);
    const recent = new RecentChanges(present, withLog(listing));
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

  get lines(): readonly Line[] {
    return (this.#lines ??= linesOf(this.#root, this.listing, this.znodes));
  }
}
