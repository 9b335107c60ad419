import type { PastChange } from '@zkl/client-sdk/internal';
import { type Activity, activitiesOf } from './activities.js';
import type { Operation } from './operations.js';
import { Reactions } from './reactions.js';

/** What has happened in a subtree, without the routine of recipes. */
export interface Timeline {
  /** What `undo` can take back, ordered by the last write. */
  readonly operations: readonly Operation[];
  /** The same writes by author, ordered by the first write. */
  readonly activities: readonly Activity[];
  readonly reactions: Reactions;
}

export function timelineOf(changes: readonly PastChange[], operations: readonly Operation[]): Timeline {
  return { operations, activities: activitiesOf(operations), reactions: new Reactions(changes, operations) };
}
