import type { Context } from '../../../base/runtime/async-context.ts';
import { isThenable } from '../../../base/promises/is-thenable.ts';
import type { SharedBatch } from './shared-batch.ts';
import type { ChangeEvent, WatchStep } from '../../../base/api/watch.ts';

/** A listener that is called with each event. */
export type GroupListener = (event: ChangeEvent) => unknown;

/** A watch whose listener is idle and has received all steps. */
export interface GroupMember {
  /** The member's index in its group, which sets this field. */
  place: number;
  /**
   * Converts a batch into a step for a watch at position `told`. The result is the same for all
   * members.
   */
  stepOf(batch: SharedBatch, told: bigint): WatchStep | undefined;
  /**
   * The watch has left the group, having received everything up to `handedOut`. If `isCalled`, it
   * left during its listener's call, and `onAnswer` or `onThrown` follows.
   */
  onSingle(handedOut: bigint, isCalled: boolean): void;
  /**
   * Receives the result of the listener call during which, or because of which, it left the group.
   */
  onAnswer(answer: unknown): void;
  /** Receives the exception of that listener call. */
  onThrown(error: unknown): void;
}

/** The value of `#at` while no listener is being called. */
const NOBODY = Number.MAX_SAFE_INTEGER;

/**
 * The listeners of watches that are at the same position, in one array. With many watches, the cost
 * of an event is mostly the memory that it touches, so delivery here touches only each watch's
 * listener. The common position is stored once, and a watch copies it when it leaves.
 */
export class ListenerGroup {
  #listeners: (GroupListener | undefined)[] = [];
  #members: (GroupMember | undefined)[] = [];
  #contexts: (Context | undefined)[] = [];
  #left = 0;
  /** The position of the members up to index `#at`. Later members are still at `#before`. */
  #told = 0n;
  #before = 0n;
  /** The index of the member whose listener is being called. */
  #at = NOBODY;

  get size(): number {
    return this.#listeners.length - this.#left;
  }

  get told(): bigint {
    return this.#told;
  }

  /** Any member of the group. */
  get any(): GroupMember | undefined {
    return this.#members.find((member) => member !== undefined);
  }

  /**
   * Adds a watch at position `told`. Returns false if the group is at a different position or is
   * delivering an event.
   */
  add(member: GroupMember, listener: GroupListener, context: Context, told: bigint): boolean {
    if (this.#at !== NOBODY || (this.size > 0 && told !== this.#told)) return false;
    this.#told = told;
    member.place = this.#listeners.length;
    this.#listeners.push(listener);
    this.#members.push(member);
    this.#contexts.push(context);
    return true;
  }

  /** The zxid up to which the member at this index has received all events. */
  handedOut(place: number): bigint {
    return place <= this.#at ? this.#told : this.#before;
  }

  /** Calls all listeners with an event. */
  dispatch(event: ChangeEvent, zxid: bigint): void {
    this.#before = this.#told;
    this.#told = zxid;
    const [listeners, members, contexts] = [this.#listeners, this.#members, this.#contexts];
    for (let at = 0; at < listeners.length; at += 1) {
      const listener = listeners[at];
      if (listener === undefined) continue;
      const member = members[at]!;
      this.#at = at;
      try {
        const answer = contexts[at]!.runInAsyncScope(listener, undefined, event);
        const isIn = listeners[at] === listener;
        if (isIn && (answer === undefined || !isThenable(answer))) continue;
        if (isIn) this.remove(at);
        member.onAnswer(answer);
      } catch (error) {
        if (listeners[at] === listener) this.remove(at);
        member.onThrown(error);
      }
    }
    this.#at = NOBODY;
    if (this.#left > 0) this.#compact();
  }

  /** Advances the position for a progress notification, without calling the listeners. */
  pass(zxid: bigint): void {
    this.#told = zxid;
  }

  /** Removes a member. */
  remove(place: number): void {
    const member = this.#members[place];
    if (member === undefined) return;
    this.#listeners[place] = undefined;
    this.#members[place] = undefined;
    this.#contexts[place] = undefined;
    this.#left += 1;
    member.onSingle(this.handedOut(place), place === this.#at);
    if (this.#at === NOBODY && this.#left * 2 > this.#listeners.length) this.#compact();
  }

  /** Removes all members. */
  dissolve(): void {
    for (let place = this.#members.length - 1; place >= 0; place -= 1) this.remove(place);
  }

  #compact(): void {
    this.#listeners = this.#listeners.filter((listener) => listener !== undefined);
    this.#members = this.#members.filter((member) => member !== undefined);
    this.#contexts = this.#contexts.filter((context) => context !== undefined);
    for (const [place, member] of this.#members.entries()) member!.place = place;
    this.#left = 0;
  }
}
