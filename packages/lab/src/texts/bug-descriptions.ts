/** A planted bug of the simulator, in plain words. */
export interface Mistake {
  /** The bug's switches, joined by `+`. */
  readonly bugs: string;
  readonly title: string;
  readonly knownAs: string;
  /** How to make the bug lose a write. */
  readonly hint: string;
  /** The actions of a link that loses a write, with the seed of the first scene. */
  readonly actions: string;
}

/** The actions of a link: the power fails for all five at `at`, and comes back. */
export function powerCut(at: number): string {
  const ids = [1, 2, 3, 4, 5];
  return [...ids.map((id) => `${at}:kill.${id}`), ...ids.map((id) => `${at + 250}:start.${id}`)].join(',');
}

export const MISTAKES: readonly Mistake[] = [
  {
    bugs: 'commit-without-quorum',
    title: 'The leader does not wait for a majority',
    knownAs: 'Known as asynchronous replication',
    hint: 'Cut the leader off, and wait for a new leader.',
    actions: '2130:part.5',
  },
  {
    bugs: 'ack-before-durable',
    title: 'A server acknowledges a write before it is on disk',
    knownAs: 'Similar to ZOOKEEPER-3911',
    hint: 'Pause while a committed letter is dashed. Kill all five, then bring three followers back.',
    actions: '2740:kill.1,2740:kill.2,2740:kill.3,2740:kill.4,2740:kill.5,3050:start.1,3050:start.2,3050:start.3',
  },
  {
    bugs: 'elect-by-id+skip-history-check',
    title: 'The highest id wins the election, even if it missed writes',
    knownAs: 'Known as the bully algorithm',
    hint: 'Kill 4, and wait for two writes. Then kill 3 and 5, and bring 4 back.',
    actions: '2130:kill.4,2900:kill.5,2900:kill.3,3200:start.4',
  },
  {
    bugs: 'disk-loses-a-flush',
    title: 'The disk skips one write in five, and reports success',
    knownAs: 'Similar to ZOOKEEPER-4882',
    hint: 'Pause when a committed letter stays dashed. Kill all five, then bring them back.',
    actions: powerCut(2900),
  },
];

/** The link behind "Do it for me". */
export function demonstrationOf({ bugs, actions }: Mistake): string {
  return `#seed=4&do=2030:bugs.${bugs},${actions}&at=2030`;
}
