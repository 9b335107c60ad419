/** Phrases that several texts of the lab share. */
import type { ServerId } from '@zkl/consensus';
import { cellsOf, NOBODY, type ServerView } from './server-view.ts';
import type { Write } from './linked-log-blocks.ts';

export const CELL_WORDS = { kept: 'committed', disk: 'on disk', received: 'received' } as const;

/** `F, G, H`, or `9 writes from A to I` when they are many. */
export function nameWrites(writes: readonly Write[]): string {
  const labels = writes.map(({ label }) => label);
  return labels.length > 5 ? `${labels.length} writes from ${labels[0]!} to ${labels.at(-1)!}` : labels.join(', ');
}

/** The label under a server. The roles have the same names as in the console. */
export function describeRole({ id, state, role, serving, vote, quorums }: ServerView): string {
  if (state !== 'up') return state;
  if (role === 'looking') return vote === undefined ? 'looking' : describeVote(id, vote);
  if (role === 'leading') return serving ? 'leader' : 'elected';
  if (!serving) return 'syncing';
  return quorums?.isVoter(id) === false ? 'observer' : 'follower';
}

export function describeVote(id: ServerId, vote: ServerId): string {
  if (vote === NOBODY) return 'does not stand';
  return vote === id ? 'stands' : `votes for ${vote}`;
}

/** `Log of server 2: A, B committed; C on disk`. */
export function describeLog(view: ServerView): string {
  const cells = cellsOf(view);
  const parts = Object.entries(CELL_WORDS).flatMap(([state, word]) => {
    const writes = cells.filter((cell) => cell.state === state).map(({ write }) => write);
    return writes.length === 0 ? [] : [`${nameWrites(writes)} ${word}`];
  });
  return `Log of server ${view.id}: ${parts.join('; ') || 'empty'}`;
}

export function capitalise(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1);
}
