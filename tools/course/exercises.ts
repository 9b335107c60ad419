/** The exercises: what is taken out of the real code, and who judges what is put back. */

export interface Exercise {
  readonly title: string;
  readonly page: string;
  /** The planted bugs of its first half. */
  readonly bugs: string;
  /** For one whose link does no harm. */
  readonly nudge: string;
  /** The source that the learner gets a copy of, from the root. */
  readonly source: string;
  readonly judge: 'judgeChecker' | 'judgeCommit' | 'judgeElection';
  /** Makes the learner's copy of the source. */
  takeOut(source: string): string;
}

const EMPTY_CHECKER = [
  "import { endOf, formatZxid, type Block } from '@zkl/consensus';",
  "import { Violation, type Checker, type CoreView } from '@zkl/simulator/core';",
  `
/** Acknowledged means durable. This function is called once for each run. */
export function durableOnQuorum(world: CoreView): Checker {
  const name = 'durable-on-quorum';
  return {
    name,
    onProposed: (server, block) => {
      // YOUR TURN: a leader has made this block.
    },
    onCommitted: (server, zxid) => {
      // YOUR TURN: if this commit is too early, throw new Violation(name, 'what you saw').
    },
  };
}
`,
].join('\n');

export const EXERCISES: readonly Exercise[] = [
  {
    title: 'What must hold',
    page: 'docs/course/1-what-must-hold.md',
    bugs: 'disk-loses-a-flush',
    nudge: 'A dashed letter is in memory only. The next leader must have lost its memory.',
    source: 'packages/simulator/src/core/checkers/durable-on-quorum.ts',
    judge: 'judgeChecker',
    takeOut: () => EMPTY_CHECKER,
  },
  {
    title: 'What is a majority',
    page: 'docs/course/2-what-is-a-majority.md',
    bugs: 'commit-without-quorum',
    nudge: 'The leader must take a write that it can send to nobody. Then another must lead.',
    source: 'packages/consensus/src/core/leader.ts',
    judge: 'judgeCommit',
    takeOut: (source) =>
      replaceBody(source, '#advanceCommit', [
        'if (!this.serving) return;',
        '// YOUR TURN: this leader asks no disk but its own.',
        'this.#ctx.commitTo(this.#ctx.durable);',
      ]),
  },
  {
    title: 'Who should lead',
    page: 'docs/course/3-who-should-lead.md',
    bugs: 'elect-by-id+skip-history-check',
    nudge: 'A server that returns after the vote just follows. Leave the others no majority without it.',
    source: 'packages/consensus/src/core/election.ts',
    judge: 'judgeElection',
    takeOut: (source) =>
      Object.entries({
        'export function compareVotes': [
          'if (a.leader === 0 || b.leader === 0) return a.leader - b.leader;',
          'return compareHistories(a, b) || a.leader - b.leader;',
        ],
        'export function compareHistories': [
          '// YOUR TURN: all histories look the same, so the highest number wins.',
          'return 0;',
        ],
        '#hasQuorum': [
          'if (this.#vote.leader === 0) return false;',
          '// YOUR TURN: this server takes its own vote for a majority.',
          'return true;',
        ],
      }).reduce((text, [name, body]) => replaceBody(text, name, body), source),
  },
];

/** Finds a function by its name and its indentation. A patch would not outlive changes near it. */
function replaceBody(source: string, name: string, body: readonly string[]): string {
  const whole = new RegExp(`^(( *)${name}\\(.*\\{)$[^]*?^\\2\\}`, 'm');
  if (!whole.test(source)) throw new Error(`The core has no ${name} any more: tools/course/exercises.ts must follow.`);
  return source.replace(whole, (_, head: string, indent: string) =>
    [head, ...body.map((line) => `${indent}  ${line}`), `${indent}}`].join('\n'),
  );
}
