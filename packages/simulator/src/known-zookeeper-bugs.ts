/** A bug in ZooKeeper or its specification, and the evidence that zkl does not have it. */
export interface KnownMistake {
  readonly knownAs: readonly string[];
  /** The rule of the protocol that keeps zkl from having this known bug. */
  readonly rule: string;
  /** Scenario tests: files in packages/consensus/testdata, without `.txt`. */
  readonly stories: readonly string[];
  /** The planted bugs that break this rule on purpose, to show that the tests detect it. */
  readonly switches: readonly string[];
  /** If this known bug has no planted version: why zkl has no code in which to plant it. */
  readonly noSwitch?: string;
}

/** The known bugs that guided the design. `npm run reference` turns them into a table. */
export const KNOWN_MISTAKES: readonly KnownMistake[] = [
  {
    knownAs: ['ZOOKEEPER-2845'],
    rule: 'A vote carries the last logged zxid, not the last committed one.',
    stories: ['zookeeper-2845-vote-with-the-logged-zxid'],
    switches: ['vote-with-committed'],
  },
  {
    knownAs: ['ZOOKEEPER-3911', 'ZOOKEEPER-4646', 'ZOOKEEPER-4785'],
    rule: 'A server acknowledges only what is durable.',
    stories: ['zookeeper-3911-new-leader-after-the-disk'],
    switches: [
      'ack-before-durable',
      'ack-new-leader-before-durable',
      'driver-releases-before-flush',
      'store-acknowledges-before-sync',
    ],
  },
  {
    knownAs: ['ZOOKEEPER-4643'],
    rule: 'A learner makes the history durable, then the epoch, and only then acknowledges.',
    stories: ['zookeeper-4643-epoch-after-the-history'],
    switches: ['disk-hard-state-first'],
  },
  {
    knownAs: ['ZOOKEEPER-4685'],
    rule: 'The acknowledgement of NEWLEADER is a separate message type.',
    stories: ['zookeeper-4685-two-kinds-of-ack'],
    switches: ['ack-counts-as-new-leader-ack'],
  },
  {
    knownAs: ['ZOOKEEPER-4394'],
    rule: 'Commits that follow NEWLEADER are not lost.',
    stories: ['zookeeper-4394-commit-behind-newleader'],
    switches: [],
    noSwitch: 'A commit is a log position, so there is no queue of proposals that could be empty.',
  },
  {
    knownAs: ['ZOOKEEPER-4925'],
    rule: 'Appending, DIFF and applying all reject a gap, and only one code path applies blocks.',
    stories: ['zookeeper-4925-a-gap-is-refused'],
    switches: ['skip-gap-check', 'driver-applies-any-disk-block'],
  },
  {
    knownAs: ['ZOOKEEPER-3104', 'ZOOKEEPER-3642'],
    rule: 'A snapshot is written next to the old state and replaces it atomically.',
    stories: ['long-away-snap'],
    switches: ['disk-installs-in-place'],
  },
  {
    knownAs: ['ZOOKEEPER-4712', 'ZOOKEEPER-3240'],
    rule: 'Messages to or from a role that has ended are ignored.',
    stories: ['stale-attempt', 'zab-paper-5-a-promise-fences-old-primaries', 'stopping-leader-loses-its-quorum'],
    switches: ['keep-releases', 'accept-stale-attempts'],
  },
  {
    knownAs: ['ZOOKEEPER-2355', 'ZOOKEEPER-4837'],
    rule: 'TRUNC leaves no newer snapshot behind, and only committed blocks are applied.',
    stories: ['zookeeper-2355-trunc-below-a-snapshot', 'divergent-tail-trunc'],
    switches: ['disk-takes-log-for-committed', 'driver-saves-undurable-state'],
  },
  {
    knownAs: ['ZOOKEEPER-4882'],
    rule: 'A failed write or sync terminates the process and is never retried.',
    stories: [],
    switches: ['disk-loses-a-flush', 'disk-errors-ignored', 'store-trusts-the-cache'],
  },
  {
    knownAs: ['ZOOKEEPER-4846', 'ZOOKEEPER-3056', 'ZOOKEEPER-3644'],
    rule: 'Only what a crash can explain counts as a torn tail. Anything else is damage, which a quorum repairs.',
    stories: ['damaged-server-does-not-vote', 'lost-promise-does-not-help-an-old-leader'],
    switches: ['disk-damage-taken-for-torn-tail', 'store-takes-damage-for-torn-tail'],
  },
  {
    knownAs: ['ZOOKEEPER-1419', 'ZOOKEEPER-1732'],
    rule: 'An election converges, and a returning server joins the existing quorum.',
    stories: ['returning-server-does-not-disturb'],
    switches: ['election-ignores-leaders'],
  },
  {
    knownAs: ['ZOOKEEPER-4708'],
    rule: 'A server is never identified by its address.',
    stories: [],
    switches: [],
    noSwitch: 'The core knows servers only by id, and none of its messages contains an address.',
  },
  {
    knownAs: ['TLA+ issue 1'],
    rule: 'A learner joins the broadcast set in the same step that queues its synchronisation.',
    stories: ['tla-issue-1-proposals-during-synchronisation'],
    switches: ['broadcast-only-to-synced'],
  },
  {
    knownAs: ['TLA+ issue 2'],
    rule: 'A duplicate proposal is ignored, and a gap is fatal.',
    stories: ['tla-issue-2-a-proposal-twice'],
    switches: ['skip-gap-check'],
  },
  {
    knownAs: ['fuzzy snapshots'],
    rule: 'A snapshot is a consistent cut.',
    stories: ['long-away-snap'],
    switches: ['snapshot-without-exactly-once'],
    noSwitch:
      'A snapshot captures one zxid and is verified by its digest, so the log is never replayed over a fuzzy state.',
  },
];
