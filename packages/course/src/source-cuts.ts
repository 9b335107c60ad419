/** Where each exercise enters zkl's sources. The cuts are made in memory, while bundling. */

export interface Cut {
  /** The source file, from the repository's root. */
  readonly path: string;
  /** The text to replace, which must occur once. */
  readonly from: string;
  /** Extends that text to the end of the next occurrence of this one. */
  readonly to?: string;
  /** Here `$adapter` is the exercise's module in `adapters`, and `$&` is the replaced text. */
  readonly put: string;
}

const CHECKER = 'packages/simulator/src/core/checkers/durable-on-quorum.ts';
const ELECTION = 'packages/consensus/src/core/election.ts';
const LEADER = 'packages/consensus/src/core/leader/leader.ts';
const LEARNER = 'packages/consensus/src/core/learner.ts';
const SENDER = 'packages/consensus/src/core/leader/learner-sender.ts';
const SCAN = 'packages/log-store/src/log/segment-scan.ts';
const EXACTLY_ONCE = 'packages/state-machine/src/exactly-once/exactly-once.ts';

export const CUTS = {
  'durable-on-quorum.ts': [
    { path: CHECKER, from: "const name = 'durable-on-quorum';", put: 'return $adapter.createChecker(world); $&' },
  ],
  'leader.ts': [
    {
      path: LEADER,
      from: 'const candidate = this.#ctx.quorums.reachedByQuorum(',
      put: 'if ($adapter.hasPlainQuorum(this.#ctx)) return $adapter.advanceCommit(this.#ctx); $&',
    },
  ],
  'election.ts': [
    { path: ELECTION, from: 'a.epoch - b.epoch || compareZxid(a.zxid, b.zxid);', put: '$adapter.compare(a, b);' },
    {
      path: ELECTION,
      from: 'return isWilling',
      put: `const countsItself = this.#counts(this.#ctx.standing, this.#position);
        const counts = (peer) => this.#included.has(peer) && this.#takesPart(peer);
        if (isWilling && countsItself && $adapter.isPlainElection(this.#ctx, this.#ballots))
          return $adapter.stands(this.#ctx, this.#position, this.#ballots, counts);
        $&`,
    },
    {
      path: ELECTION,
      from: 'for (const [peer, { vote }]',
      put: `if ($adapter.isPlainElection(this.#ctx, this.#ballots))
          best = $adapter.chooseVote(best, this.#ballots, this.#included);
        else $&`,
    },
  ],
  'follower.ts': [
    {
      path: LEARNER,
      from: 'for (const block of message.blocks) {',
      to: '}',
      put: `$adapter.takeBlocks(this.#ctx, this, message.blocks);
        this.#matched = this.#ctx.last;
        if (this.#ctx.transition !== undefined) return;`,
    },
    {
      path: LEARNER,
      from: 'this.#ctx.commitTo(minZxid(committed, this.#matched))',
      put: '$adapter.commit(this.#ctx, this, committed)',
    },
  ],
  'heartbeats.ts': [
    { path: LEADER, from: 'now >= this.#pingAt', put: '$adapter.pings(this.#ctx, this.#pingAt)' },
    {
      path: LEADER,
      from: '!this.#isQuorum(this.#isInContact)',
      put: '($adapter.hasPlainQuorum(this.#ctx) ? $adapter.stepsDown(this.#ctx) : $&)',
    },
    { path: LEARNER, from: 'this.#ctx.now + this.#electionWait()', put: '$adapter.deadline(this.#ctx)' },
  ],
  'epoch.ts': [
    {
      path: LEADER,
      from: 'Math.max(this.#ctx.acceptedEpoch, this.#ctx.epochSeen) + 1',
      put: '$adapter.choose(this.#ctx)',
    },
    { path: LEARNER, from: 'message.epoch < Math.max(', put: '!$adapter.decidesAlone(this.#ctx) && $&' },
    {
      path: LEARNER,
      from: 'const counts = this.#epoch >',
      put: 'if (!this.#joinedAsRecovering) return $adapter.respond(this.#ctx, this); $&',
    },
  ],
  'sync.ts': [
    {
      path: SENDER,
      from: 'if (compareZxid(lastZxid, this.#ctx.last) > 0)',
      to: 'options.appendBytes));',
      put: `const plan = $adapter.plan(this.#ctx, lastZxid);
        if (plan.mode === 'snap') this.#askHistory(learner, lastZxid);
        else this.#sync(learner, plan.mode, plan.zxid);`,
    },
    {
      path: LEARNER,
      from: '// A recovering member only acknowledges',
      put: 'if (!this.#joinedAsRecovering) return $adapter.complete(this.#ctx, this, message.zxid); $&',
    },
  ],
  'recovery.ts': [
    {
      path: SCAN,
      from: 'tailAfterHeader(bytes, id, offset, header)',
      put: '$adapter.verdictOn(bytes, offset, header)',
    },
  ],
  'retry.ts': [
    { path: EXACTLY_ONCE, from: "if (requestId <= answered) return 'STALE_REQUEST';", put: '' },
    {
      path: EXACTLY_ONCE,
      from: 'const reply = requestId > newest',
      to: "return 'OUT_OF_ORDER';",
      put: `const resultOf = (id) => {
          const reply = id > newest || last === 0 ? NO_SLOT : this.#findReply(client, id);
          return reply === NO_SLOT ? undefined : this.#recall(reply);
        };
        const decision = $adapter.admit(reader, { confirmed: answered, newest, resultOf });
        if (decision !== 'apply') return decision;`,
    },
    {
      path: EXACTLY_ONCE,
      from: "if (reader.ordered && reader.requestId !== 1) return 'OUT_OF_ORDER';",
      put: "const decision = $adapter.admit(reader); if (decision !== 'apply') return decision;",
    },
  ],
} satisfies Record<string, readonly [Cut, ...Cut[]]>;

/** @param adapter - The name under which the source imports the adapter. */
export function applyCut(source: string, { path, from, to = from, put }: Cut, adapter: string): string {
  const start = source.indexOf(from);
  const end = source.indexOf(to, start);
  if (start < 0 || end < 0 || source.includes(from, start + 1))
    throw new Error(
      `The course needs "${from}" exactly once in ${path}. Restore it, or update packages/course/src/source-cuts.ts.`,
    );
  return source.replace(source.slice(start, end + to.length), put.replaceAll('$adapter', adapter));
}
