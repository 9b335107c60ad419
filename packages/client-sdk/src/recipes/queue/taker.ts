import { parseEntryName } from '@zkl/wire/internal';
import { dispose } from '../../base/signals/join-signals.ts';
import type { Session } from '../../client/api/session.ts';
import type { OwnZnode } from '../internal/ownership/own-znode.ts';
import type { Contender } from '../lock-queue/contender.ts';

/** The znode that claims an item, with the path and the data of that item. */
export interface Claim extends OwnZnode {
  readonly item: string;
  readonly data: Uint8Array | null;
}

/** The newest taker of each session, by the path of its queue. */
const lastTakers = new WeakMap<Session, Map<string, Taker>>();

/**
 * One call of `take`, with its entry among the queue's consumers. If that directly follows an entry
 * of the same session, the taker is its *follower*: no other consumer is between them, so it can
 * send its claim right behind that of its predecessor, without waiting for a turn of its own.
 */
export class Taker implements Disposable {
  readonly entry: Contender;
  readonly signal: AbortSignal;
  /** Undefined if another client has deleted the entry. */
  readonly result: PromiseWithResolvers<Claim | undefined> = Promise.withResolvers();
  /** Whether it got its result as a follower. If not, it must wait for its own turn. */
  readonly wasServed: Promise<boolean>;
  readonly #served = Promise.withResolvers<boolean>();
  readonly #lastByPath: Map<string, Taker>;
  readonly #path: string;
  #follower: Taker | undefined;

  constructor(session: Session, path: string, entry: Contender, signal: AbortSignal) {
    this.entry = entry;
    this.signal = signal;
    this.wasServed = this.#served.promise;
    this.#path = path;
    this.#lastByPath = lastTakers.get(session) ?? new Map<string, Taker>();
    lastTakers.set(session, this.#lastByPath);
    const last = this.#lastByPath.get(path);
    this.#lastByPath.set(path, this);
    if (last !== undefined && numberOf(last.entry) + 1 === numberOf(entry)) last.#follower = this;
    else this.#served.resolve(false);
  }

  /** Calls `serve` for the follower, if one waits, and returns it. Each gets only one attempt. */
  serveFollower(serve: (follower: Taker) => Promise<boolean> | false): Taker | undefined {
    const follower = this.#follower;
    this.#follower = undefined;
    if (follower === undefined || follower.signal.aborted) return undefined;
    follower.#served.resolve(serve(follower));
    return follower;
  }

  [dispose](): void {
    if (this.#lastByPath.get(this.#path) === this) this.#lastByPath.delete(this.#path);
    this.serveFollower(() => false);
  }
}

function numberOf({ path }: Contender): number {
  return parseEntryName(path)!.number;
}
