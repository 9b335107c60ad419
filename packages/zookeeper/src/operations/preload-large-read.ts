import type { ChangeTail, ChangeView, ReadSteps } from '@zkl/state-machine';
import { PERMISSION_READ } from '@zkl/wire';
import { JuteWriter } from '../jute.ts';
import { ERROR, OP } from '../protocol.ts';
import { isSystemPath } from '../system-znodes.ts';
import { parentOf } from '../watches/watch-table.ts';
import { STEP_ITEMS, type ClientContext, type Response } from './client-context.ts';
import { Listing } from './children-listing.ts';

/** What precedes each response of a multiRead, and the length of a list of names. */
const MULTI_HEADER_BYTES = 9 + 4;

/** A `getData` or `getChildren`. */
export interface ReadPart {
  readonly op: number;
  readonly path: string;
}

/** The response of a small read, until a change affects it. */
interface Kept {
  response: Response | undefined;
}

/** Whether these reads take too long for one step. */
export function isLarge({ link }: ClientContext, parts: readonly ReadPart[]): boolean {
  let items = parts.length;
  for (const { op, path } of items > STEP_ITEMS ? [] : parts) if (op !== OP.getData) items += link.childCount(path);
  return items > STEP_ITEMS;
}

/**
 * Does the slow part of a large read in steps, and keeps the results up to date in between. The
 * response is then put together in one step, so all of it shows one state of the tree. What is
 * missing here by then is read in that step.
 */
export class Preload {
  /** About the size of the responses of all loaded parts. */
  bytes = 0;
  readonly #client: ClientContext;
  readonly #changes: ChangeTail;
  readonly #listings = new Map<string, Listing>();
  /** The responses of small reads, by path. Their bytes are in `#encoded`. */
  readonly #data = new Map<string, Kept>();
  readonly #children = new Map<string, Kept>();
  /** The same by the index of the part, so that the last step needs no lookups by path. */
  readonly #kept: (Kept | undefined)[] = [];
  readonly #encoded = new JuteWriter();

  constructor(client: ClientContext) {
    this.#client = client;
    this.#changes = client.link.followChanges();
  }

  listingOf(path: string): Listing | undefined {
    const listing = this.#listings.get(path);
    return listing?.isBroken === false ? listing : undefined;
  }

  responseAt(index: number): Response | undefined {
    return this.#kept[index]?.response;
  }

  /** @param read - Runs a small part. Without it, only long lists of children are loaded. */
  *load(parts: readonly ReadPart[], read?: (part: ReadPart) => Response): ReadSteps<void> {
    let spaceLeft = this.#client.responseBytesMax;
    let [items, listedBytes] = [0, 0];
    for (const part of parts) {
      const { op, path } = part;
      const byPath = op === OP.getData ? this.#data : this.#children;
      const kept = byPath.getOrInsertComputed(path, () => ({ response: undefined }));
      this.#kept.push(kept);
      const isKnown = kept.response !== undefined || (op !== OP.getData && this.#listings.has(path));
      const children = isKnown || op === OP.getData ? 0 : this.#client.link.childCount(path);
      if (children >= STEP_ITEMS && this.#mayList(path)) {
        const listing = new Listing(this.#client.link, path);
        this.#listings.set(path, listing);
        while (listing.loadPage() && listing.bytes <= this.#client.responseBytesMax)
          if (!(yield* this.#pause())) return;
        // An incomplete listing must not become small enough to be sent, so no step may follow.
        if ((spaceLeft -= listing.bytes) < 0) return;
      } else if (!isKnown && read !== undefined && (spaceLeft -= this.#keep(kept, read(part))) < 0) return;
      if (op !== OP.getData) listedBytes += this.#listings.get(path)?.bytes ?? 0;
      this.bytes = listedBytes + this.#encoded.length + MULTI_HEADER_BYTES * (this.#kept.length + 1);
      items += 1 + children;
      if (items < STEP_ITEMS) continue;
      items = 0;
      if (!(yield* this.#pause())) return;
    }
  }

  #mayList(path: string): boolean {
    const { link, auth } = this.#client;
    return !isSystemPath(path) && link.maySee(path, true) && auth.allows(link.aclOf(path)!, PERMISSION_READ);
  }

  /** Returns the size of the response. */
  #keep(kept: Kept, response: Response): number {
    const encoded = this.#encoded;
    const start = encoded.length;
    if (typeof response !== 'number') response(encoded);
    const end = encoded.length;
    kept.response = typeof response === 'number' ? response : (out) => out.raw(encoded.bytes, start, end);
    return response === ERROR.systemError ? Infinity : end - start;
  }

  /** Ends a step, and then catches up. Returns false if it had to discard everything. */
  *#pause(): ReadSteps<boolean> {
    yield;
    const outdated = new Set<Listing>();
    const isComplete = this.#changes.read((change) => this.#onChange(change, outdated));
    if (this.#changes.takeAttributeChange() || !isComplete) this.#kept.forEach(discard);
    if (!isComplete) this.#listings.clear();
    for (const listing of outdated) listing.repair();
    return isComplete;
  }

  #onChange({ type, path }: ChangeView, outdated: Set<Listing>): void {
    discard(this.#data.get(path));
    if (type === 'set') return;
    const parent = parentOf(path);
    discard(this.#data.get(parent));
    discard(this.#children.get(path));
    discard(this.#children.get(parent));
    const listing = this.#listings.get(parent);
    listing?.onChange(path.slice(path.lastIndexOf('/') + 1));
    if (listing !== undefined) outdated.add(listing);
  }
}

function discard(kept: Kept | undefined): void {
  if (kept !== undefined) kept.response = undefined;
}
