import { powerCut } from './bug-descriptions.ts';

/** A question about a moment of a run: the reader guesses, watches, and reads the explanation. */
export interface Lesson {
  readonly title: string;
  /** The moment of the question. The link's later actions happen once the reader has guessed. */
  readonly link: string;
  /** The time at which the run has shown the answer. */
  readonly until: number;
  readonly situation: string;
  readonly question: string;
  readonly answers: readonly string[];
  readonly right: number;
  readonly why: string;
}

const SPLIT = [1, 2, 3].flatMap((id) => [`2101:cut.${id}-4`, `2101:cut.${id}-5`]).join(',');
const CUT_FROM_TWO = '2100:cut.1-4,2100:cut.2-4';

export const LESSONS: readonly Lesson[] = [
  {
    title: 'A majority',
    link: '#seed=4&do=2101:kill.1,2101:kill.2&at=2100',
    until: 2900,
    situation: 'Server 5 is the leader. It copies each write to its followers before it commits the write.',
    question: 'Two servers die. What does the leader do?',
    answers: ['It continues', 'It waits for them'],
    right: 0,
    why: 'Three of five are a majority, also called a quorum. Any two majorities share a server, so a later majority knows what this one stored.',
  },
  {
    title: 'Half-way',
    link: '#seed=4&do=2191:kill.5&at=2190',
    until: 3400,
    situation: 'Server 5 has sent F to the others, but has not yet told the client that F is committed.',
    question: 'Now 5 dies. What happens to F?',
    answers: ['It is lost', 'It is kept'],
    right: 1,
    why: 'The next leader has F and cannot know whether it was committed, so it keeps F. A write that gets no response may still take effect.',
  },
  {
    title: 'Alone',
    link: '#seed=4&do=2100:part.5,4000:join.5&at=2580',
    until: 5000,
    situation: 'Server 5 is cut off, but does not know it yet. It has accepted G and H. Later it will be reconnected.',
    question: 'What happens to G and H?',
    answers: ['They are added later', 'They are dropped'],
    right: 1,
    why: 'They were never committed, because 5 alone is not a majority. When 5 returns, it adopts the new leader’s log.',
  },
  {
    title: 'Two halves',
    link: `#seed=4&do=${SPLIT}&at=2101`,
    until: 4400,
    situation: 'The network splits. The leader and server 4 are on one side, and 1, 2 and 3 are on the other.',
    question: 'Which side continues?',
    answers: ['The leader’s side', 'The three others', 'Both'],
    right: 1,
    why: 'Only one side can have a majority. The three elect their own leader. Each election starts a new epoch, shown in a new colour.',
  },
  {
    title: 'Two leaders',
    link: '#seed=4&do=2103:freeze.5,3901:wake.5&at=3900',
    until: 4900,
    situation:
      'Server 5 was frozen, as in a long garbage collection pause. The others elected 4. Now 5 wakes up, and believes it is still the leader.',
    question: 'Can both commit new writes?',
    answers: ['Both can, for a moment', 'Only 4 can'],
    right: 1,
    why: 'A commit needs three of five, and the others now accept only epoch 2. Server 5 could only confirm F, which they already had.',
  },
  {
    title: 'Who should lead',
    link: '#seed=4&do=2100:kill.4,3200:kill.5,3200:kill.3,3701:start.4&at=3700',
    until: 4900,
    situation:
      'Server 4 was dead while the others kept writing. Then 3 and 5 died too. In an election, the highest id breaks a tie.',
    question: 'Server 4 comes back. Who will lead?',
    answers: ['Server 4', 'Server 2'],
    right: 1,
    why: 'There is no tie: 1 and 2 have newer logs than 4. Every majority includes a server with all committed writes, and such a server wins.',
  },
  {
    title: 'Power cut',
    link: `#seed=4&do=${powerCut(2401)}&at=2400`,
    until: 3600,
    situation: 'All five are in one room. The power fails in the middle of a write, and then comes back.',
    question: 'What is left of the log?',
    answers: ['Everything committed', 'It depends on luck'],
    right: 0,
    why: 'Nothing is committed until three disks have it. Only writes that had no response yet depend on luck.',
  },
  {
    title: 'Alone, with a bug',
    link: '#seed=4&rules=2100&do=2100:bugs.commit-without-quorum,2100:part.5&at=2500',
    until: 4100,
    situation:
      'To be faster, this leader commits a write as soon as its own disk has it. It is cut off, and has committed G.',
    question: 'What happens to G now?',
    answers: ['It is lost', 'It is kept, since it is committed'],
    right: 0,
    why: 'The others never received G, and write something else in its place. Databases with asynchronous replication lose writes this way.',
  },
  {
    title: 'Who should lead, with a bug',
    link: '#seed=4&rules=2100&do=2100:bugs.elect-by-id+skip-history-check,2100:kill.4,3200:kill.5,3200:kill.3,3701:start.4&at=3700',
    until: 4900,
    situation: 'Server 4 has missed writes again. This time the servers vote by id alone.',
    question: 'Server 4 comes back. What happens?',
    answers: ['It fetches what it missed', 'It tells the others to forget'],
    right: 1,
    why: 'Followers adopt the leader’s log, never the other way round. So 4 orders them to drop committed writes, and zkl stops with an error.',
  },
  {
    title: 'Who may stand',
    link: `#seed=4&do=${CUT_FROM_TWO},2301:kill.5&at=2300`,
    until: 4400,
    situation: 'Server 4 cannot reach 1 and 2. All logs are equal, so the highest id is the best candidate.',
    question: 'Now 5 dies. Who will lead?',
    answers: ['Server 4', 'Server 3', 'Nobody'],
    right: 1,
    why: 'A server stands for election only while a majority could vote for it. Server 4 hears only 3, so it withdraws, and 3 is the best that is left.',
  },
  {
    title: 'Who may stand, with a bug',
    link: `#seed=4&do=2100:bugs.stand-without-quorum,${CUT_FROM_TWO},2301:kill.5&at=2300`,
    until: 4400,
    situation: 'Server 4 cannot reach 1 and 2 again. This time a server stands even if it cannot win.',
    question: 'Now 5 dies. Who will lead?',
    answers: ['Server 4', 'Server 3', 'Nobody'],
    right: 2,
    why: 'Server 3 votes for 4, the best that it hears. So 4 has two votes, and 2 has two. Servers 1, 2 and 3 are a healthy majority, but never get a leader.',
  },
  {
    title: 'Changing the voters',
    link: '#seed=4&do=1540:voters.345,2601:kill.1,2601:kill.2,2601:kill.3&at=2600',
    until: 3900,
    situation:
      'The leader has made a change: only 3, 4 and 5 vote. Servers 1 and 2 are observers, and still copy writes.',
    question: '1, 2 and 3 die. Can two continue?',
    answers: ['Two of five are too few', 'Two of three are enough'],
    right: 1,
    why: 'Only voters count. The change needed a majority of the old voters and of the new ones, so every later leader knows of it.',
  },
  {
    title: 'Changing the voters too late',
    link: '#seed=4&do=2101:kill.1,2101:kill.2,2101:kill.3,2102:voters.345&at=2100',
    until: 3900,
    situation: 'All five vote. This time 1, 2 and 3 die first, and then the leader is asked for the same change.',
    question: 'Can the last two continue?',
    answers: ['The change saves them', 'The change fails'],
    right: 1,
    why: 'A change needs a majority of the old voters too: the three might only be cut off, and elect their own leader. So remove servers first, and stop them afterwards.',
  },
];
