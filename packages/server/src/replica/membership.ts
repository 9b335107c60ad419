import type { ServerId } from '@zkl/consensus';
import type { Members } from '../options/members.js';

/**
 * The servers of the cluster. The options give only the initial list, so a running server reads its
 * members and tests for a quorum here, at each use, and keeps no copy without `onChange`.
 */
export class Membership {
  readonly selfId: ServerId;
  #members: Members;
  readonly #listeners: (() => void)[] = [];

  constructor(selfId: ServerId, members: Members) {
    this.selfId = selfId;
    this.#members = members;
  }

  /** The address of each member, this server included. */
  get members(): Members {
    return this.#members;
  }

  /** The ids of all members, in ascending order. */
  get ids(): readonly ServerId[] {
    return [...this.#members.keys()].sort((a, b) => a - b);
  }

  /** The ids of all members but this server, in ascending order. */
  get peers(): readonly ServerId[] {
    return this.ids.filter((id) => id !== this.selfId);
  }

  /** Whether the members for which `has` is true form a quorum. */
  isQuorum(has: (id: ServerId) => boolean): boolean {
    return hasMajority([...this.#members.keys()], has);
  }

  /** Replaces the member list, and notifies the listeners. */
  update(members: Members): void {
    this.#members = members;
    for (const listener of this.#listeners) listener();
  }

  /** Calls `listener` after each `update`. */
  onChange(listener: () => void): void {
    this.#listeners.push(listener);
  }
}

/** Whether `has` is true for more than half of `ids`. */
export function hasMajority(ids: readonly ServerId[], has: (id: ServerId) => boolean): boolean {
  return 2 * ids.filter((id) => has(id)).length > ids.length;
}
