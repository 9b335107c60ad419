/** The exercises: what is taken out of the real code, and which grader checks the solution. */

export interface Exercise {
  readonly title: string;
  readonly page: string;
  /** The planted bugs for the exercise's first half, in which the student breaks the cluster. */
  readonly bugs: string;
  /** The hint for a student whose link does not lose a write. */
  readonly nudge: string;
  /** The source file that the student gets a copy of, relative to the repository's root. */
  readonly source: string;
  readonly grader: 'gradeChecker' | 'gradeCommit' | 'gradeElection';
  /** Returns the student's copy of the source, without the rule to implement. */
  takeOut(source: string): string;
}

const EMPTY_CHECKER = [
  "import { endOf, formatZxid, type Block } from '@zkl/consensus';",
  "import { Violation, type Checker, type CoreView } from '@zkl/simulator/core';",
  `
/** Checks that committed writes are on the disks of a quorum. Called once per run. */
export function durableOnQuorum(world: CoreView): Checker {
  const name = 'durable-on-quorum';
  return {
    name,
    onProposed: (server, block) => {
      // YOUR TURN: a leader has proposed this block.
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
    nudge: 'A dashed letter is in memory only. The next leader must have lost what it had in memory.',
    source: 'packages/simulator/src/core/checkers/durable-on-quorum.ts',
    grader: 'gradeChecker',
    takeOut: () => EMPTY_CHECKER,
  },
  {
    title: 'What is a majority',
    page: 'docs/course/2-what-is-a-majority.md',
    bugs: 'commit-without-quorum',
    nudge: 'The leader must accept a write that it cannot send to any follower. Then another server must be elected.',
    source: 'packages/consensus/src/core/leader.ts',
    grader: 'gradeCommit',
    takeOut: (source) =>
      replaceBody(source, '#advanceCommit', [
        'if (!this.serving) return;',
        '// YOUR TURN: this leader checks only its own disk.',
        'this.#ctx.commitTo(this.#ctx.durable);',
      ]),
  },
  {
    title: 'Who should lead',
    page: 'docs/course/3-who-should-lead.md',
    bugs: 'elect-by-id+skip-history-check',
    nudge: 'A server that returns after the election just follows. Make sure the others have no majority without it.',
    source: 'packages/consensus/src/core/election.ts',
    grader: 'gradeElection',
    takeOut: (source) =>
      Object.entries({
        'export function compareVotes': [
          'if (a.leader === 0 || b.leader === 0) return a.leader - b.leader;',
          'return compareHistories(a, b) || a.leader - b.leader;',
        ],
        'export function compareHistories': [
          '// YOUR TURN: all histories compare as equal, so the highest id wins.',
          'return 0;',
        ],
        '#hasQuorum': [
          'if (this.#vote.leader === 0) return false;',
          '// YOUR TURN: this server treats its own vote as a majority.',
          'return true;',
        ],
      }).reduce((text, [name, body]) => replaceBody(text, name, body), source),
  },
];

/**
 * Replaces the body of a function, located by its name and indentation. A patch file would break
 * whenever nearby code changes.
 */
function replaceBody(source: string, name: string, body: readonly string[]): string {
  const whole = new RegExp(`^(( *)${name}\\(.*\\{)$[^]*?^\\2\\}`, 'm');
  if (!whole.test(source)) throw new Error(`${name} was not found in the core: update tools/course/exercises.ts.`);
  return source.replace(whole, (_, head: string, indent: string) =>
    [head, ...body.map((line) => `${indent}  ${line}`), `${indent}}`].join('\n'),
  );
}
