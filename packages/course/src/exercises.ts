/** The exercises. `file` names the student's file, and also its starter, adapter and cuts. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { CUTS } from './source-cuts.ts';

/** The first half of an exercise, in the lab. `hint` is for a link that misses the goal. */
export type BreakIt =
  /** zkl's code, with these planted bugs, must lose a committed write. */
  | { readonly goal: 'loss'; readonly bugs: string; readonly hint: string }
  /** The starter code must stop committing, although a majority is connected. */
  | { readonly goal: 'stall'; readonly hint: string };

export interface Exercise {
  readonly number: number;
  readonly title: string;
  readonly file: keyof typeof CUTS;
  /** A server has no checkers, and the lab has neither files nor a state machine. */
  readonly runsOnlyIn?: 'lab' | 'server';
  readonly breakIt?: BreakIt;
}

export const EXERCISES: readonly Exercise[] = [
  {
    number: 1,
    title: 'What must hold',
    file: 'durable-on-quorum.ts',
    runsOnlyIn: 'lab',
    breakIt: {
      goal: 'loss',
      bugs: 'disk-loses-a-flush',
      hint: 'A dashed letter is in memory only. The next leader must have lost what it had in memory.',
    },
  },
  {
    number: 2,
    title: 'What is a majority',
    file: 'leader.ts',
    breakIt: {
      goal: 'loss',
      bugs: 'commit-without-quorum',
      hint: 'The leader must accept a write that it cannot send to any follower. Then another server must be elected.',
    },
  },
  {
    number: 3,
    title: 'Who should lead',
    file: 'election.ts',
    breakIt: {
      goal: 'loss',
      bugs: 'elect-by-id+skip-history-check',
      hint: 'A server that returns after the election just follows. Make sure the others have no majority without it.',
    },
  },
  {
    number: 4,
    title: 'Copy a write',
    file: 'follower.ts',
    breakIt: {
      goal: 'loss',
      bugs: 'ack-before-durable',
      hint: 'Only the leader has stored the letters that are dashed elsewhere. Clear the memory of all, and leave the leader dead.',
    },
  },
  {
    number: 5,
    title: 'Is anyone there',
    file: 'heartbeats.ts',
    breakIt: { goal: 'stall', hint: 'A killed process closes its connections. Which fault leaves them open?' },
  },
  { number: 6, title: 'A new epoch', file: 'epoch.ts' },
  {
    number: 7,
    title: 'Catch up',
    file: 'sync.ts',
    breakIt: { goal: 'stall', hint: 'Let a server miss a write, and restart it. How many can the leader do without?' },
  },
  { number: 8, title: 'After the power cut', file: 'recovery.ts', runsOnlyIn: 'server' },
  { number: 9, title: 'Exactly once', file: 'retry.ts', runsOnlyIn: 'server' },
];

export function pageOf({ number, title }: Exercise): string {
  return `docs/course/${number}-${title.toLowerCase().replaceAll(' ', '-')}.md`;
}

export function starterOf({ file }: Exercise): string {
  return readFileSync(join(import.meta.dirname, 'starters', file), 'utf8');
}
