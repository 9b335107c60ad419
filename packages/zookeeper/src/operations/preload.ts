import type { ChangeTail, ChangeView, ReadSteps } from '@zkl/state-machine';
import { PERMISSION_READ } from '@zkl/wire';
import { JuteWriter } from '../jute.js';
import { ERROR, OP } from '../protocol.js';
import { isSystemPath } from '../system-znodes.js';
import { parentOf } from '../watches/watch-table.js';
import { STEP_ITEMS, type ClientContext, type Response } from './client-context.js';
import { Listing } from './listing.js';

/** A `getData` or `getChildren`. */
export interface ReadPart {
  readonly op: number;
  readonly path: string;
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
  readonly #client: ClientContext;
  readonly #changes: ChangeTail;
  readonly #listings = new Map<string, Listing>();
  /** The responses of small reads, by path. Their bytes are in `#encoded`. */
  readonly #data = new Map<string, Response>();
  readonly #children = new Map<string, Response>();
  readonly #encoded = new JuteWriter();

  constructor(client: ClientContext) {
    this.#client = client;
    this.#changes = client.link.followChanges();
  }

  listingOf(path: string): Listing | undefined {
    const listing = this.#listings.get(path);
    return listing?.isBroken === false ? listing : undefined;
  }

  responseOf({ op, path }: ReadPart): Response | undefined {
    return (op === OP.getData ? this.#data : this.#children).get(path);
  }

  /** @param read - Runs a small part. Without it, only long lists of children are loaded. */
  *load(parts: readonly ReadPart[], read?: (part: ReadPart) => Response): ReadSteps<void> {
    let spaceLeft = this.#client.responseBytesMax;
    let items = 0;
    for (const part of parts) {
      const { op, path } = part;
      const isKnown = this.responseOf(part) !== undefined || (op !== OP.getData && this.#listings.has(path));
      const children = isKnown || op === OP.getData ? 0 : this.#client.link.childCount(path);
      if (children >= STEP_ITEMS && this.#mayList(path)) {
        const listing = new Listing(this.#client.link, path);
        this.#listings.set(path, listing);
        while (listing.loadPage() && listing.bytes <= this.#client.responseBytesMax)
          if (!(yield* this.#pause())) return;
        // An incomplete listing must not become small enough to be sent, so no step may follow.
        if ((spaceLeft -= listing.bytes) < 0) return;
      } else if (!isKnown && read !== undefined && (spaceLeft -= this.#keep(part, read(part))) < 0) return;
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
  #keep({ op, path }: ReadPart, response: Response): number {
    const encoded = this.#encoded;
    const start = encoded.length;
    if (typeof response !== 'number') response(encoded);
    const end = encoded.length;
    const kept: Response = typeof response === 'number' ? response : (out) => out.raw(encoded.bytes, start, end);
    (op === OP.getData ? this.#data : this.#children).set(path, kept);
    return response === ERROR.systemError ? Infinity : end - start;
  }

  /** Ends a step, and then catches up. Returns false if it had to discard everything. */
  *#pause(): ReadSteps<boolean> {
    yield;
    const outdated = new Set<Listing>();
    const isComplete = this.#changes.read((change) => this.#onChange(change, outdated));
    if (this.#changes.takeAttributeChange() || !isComplete) {
      this.#data.clear();
      this.#children.clear();
    }
    if (!isComplete) this.#listings.clear();
    for (const listing of outdated) listing.repair();
    return isComplete;
  }

  #onChange({ type, path }: ChangeView, outdated: Set<Listing>): void {
    this.#data.delete(path);
    if (type === 'set') return;
    const parent = parentOf(path);
    this.#data.delete(parent);
    this.#children.delete(path);
    this.#children.delete(parent);
    const listing = this.#listings.get(parent);
    listing?.onChange(path.slice(path.lastIndexOf('/') + 1));
    if (listing !== undefined) outdated.add(listing);
  }
}
