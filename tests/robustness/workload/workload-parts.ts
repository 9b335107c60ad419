import type { Actor, ActorContext } from './actor.ts';
import { increments, keys, readers, register, sequence } from './actors/keys.ts';
import { candidates, lockers } from './actors/contenders.ts';
import { sessions } from './actors/sessions.ts';
import { subtrees, transfers } from './actors/trees.ts';
import type { WatchPlan } from './actors/watchers.ts';

/** A kind of client in a workload: its behavior, and how many instances of it run. */
export interface Part {
  readonly name: string;
  readonly actor: Actor;
  readonly count: number;
}

/** All kinds of clients of the full workload. They may use any server. */
export const ALL_PARTS: readonly Part[] = [
  { name: 'keys', actor: keys, count: 3 },
  { name: 'register', actor: register, count: 2 },
  { name: 'sequence', actor: sequence, count: 2 },
  { name: 'increments', actor: increments, count: 2 },
  { name: 'subtrees', actor: subtrees, count: 1 },
  { name: 'transfers', actor: transfers, count: 2 },
  { name: 'sessions', actor: sessions, count: 2 },
  { name: 'lockers', actor: lockers, count: 3 },
  { name: 'candidates', actor: candidates, count: 2 },
];

/** A smaller workload with about one client of each kind, for trials of a few seconds. */
export const FEW_PARTS: readonly Part[] = ALL_PARTS.filter(({ name }) => name !== 'candidates').map((part) => ({
  ...part,
  count: part.name === 'lockers' ? 2 : 1,
}));

/** A kind of client that uses only one server. One instance runs for each server. */
export interface PinnedPart {
  readonly name: string;
  readonly actor: Actor;
  /** The timeout of the client's calls, in milliseconds, since its only server may be down. */
  readonly timeoutMs: number;
}

/**
 * Pinned clients ensure that followers always forward writes and serve reads, and that requests are
 * waiting in the socket of a paused server.
 */
export const PINNED_PARTS: readonly PinnedPart[] = [
  { name: 'pinned', actor: keys, timeoutMs: 1_000 },
  { name: 'pinned-reader', actor: readers, timeoutMs: 20_000 },
];

/** Returns the watches to open in the workload's subtree. */
export function watchPlans({ root, keys: contended }: ActorContext): readonly [WatchPlan, ...WatchPlan[]] {
  return [
    { path: () => root, scope: 'subtree', leaves: false },
    { path: () => root, scope: 'subtree', leaves: true },
    { path: () => contended.parent, scope: 'children', leaves: true },
    { path: () => contended.path(0), scope: 'node', leaves: true },
    { path: () => `${root}/sessions`, scope: 'children', leaves: false },
  ];
}
