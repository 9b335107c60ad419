import { joinOperations, type Block } from '@zkl/consensus';
import { ZnodeStateMachine, type Result } from '@zkl/state-machine';
import { encodeCommand, type Command, type CommandTags, type SessionId, type Zxid } from '@zkl/wire';
import { makeRandom } from '../../../packages/state-machine/src/testing/random.js';

/** A command, a command with tags, or raw bytes that are not a valid command. */
type Write = Command | readonly [Command, CommandTags] | Uint8Array;

/** A log block, with the results that the recorded release produced for it. */
export interface TracedBlock {
  readonly block: Block;
  readonly results: readonly Result[];
  /** The digest of the state machine after it has applied this block. */
  readonly digest: string;
}

const START_MS = 1_700_000_000_000;
const text = (value: string): Uint8Array => new Uint8Array(Buffer.from(value));

/**
 * Builds a scripted log over three epochs, and applies each block to a state machine as it is
 * added.
 */
export class Story {
  readonly machine = new ZnodeStateMachine();
  readonly blocks: TracedBlock[] = [];
  #epoch = 0;
  #leader = 0;
  #timeMs = START_MS;
  #requests = 0;

  lead(epoch: number, leader: number): void {
    this.#epoch = epoch;
    this.#leader = leader;
  }

  /** Advances the leader's clock. `ms` may be negative. */
  pass(ms: number): void {
    this.#timeMs += ms;
  }

  /** Appends the writes as one block, applies it, and returns the results. */
  write(...writes: readonly Write[]): readonly Result[] {
    const block = this.blockOf(writes);
    const results = this.machine.apply(block);
    this.blocks.push({ block, results, digest: this.machine.digest });
    this.#timeMs += 7;
    return results;
  }

  /** Builds the block that would come next, without appending or applying it. */
  blockOf(writes: readonly Write[], after: Block | undefined = this.blocks.at(-1)?.block): Block {
    const operations = writes.map((write) => {
      if (write instanceof Uint8Array) return write;
      return 'kind' in write ? encodeCommand(write) : encodeCommand(...write);
    });
    const isFollowed = after?.epoch === this.#epoch;
    const last = after === undefined ? 0 : after.firstCounter + after.count - 1;
    return {
      epoch: this.#epoch,
      leader: this.#leader,
      firstCounter: isFollowed ? last + 1 : 1,
      count: operations.length,
      prevEpoch: after?.epoch ?? 0,
      prevCounter: last,
      committedEpoch: after?.prevEpoch ?? 0,
      committedCounter: after?.prevCounter ?? 0,
      timeMs: this.#timeMs,
      payload: joinOperations(
        operations,
        operations.reduce((sum, { length }) => sum + length, 0),
      ),
      record: undefined,
    };
  }

  /** Tags a command with the next write id of one client. */
  named(command: Command, more: CommandTags = {}): readonly [Command, CommandTags] {
    this.#requests += 1;
    const writeId = {
      clientId: 'client-1',
      requestId: this.#requests,
      answeredThrough: Math.max(0, this.#requests - 4),
    };
    return [command, { writeId, ...more }];
  }

  open(timeoutMs: number): SessionId {
    const [result] = this.write({
      kind: 'sessionOpen',
      timeoutMs,
      secretHash: new Uint8Array(32).fill(timeoutMs % 251),
    });
    if (result?.kind !== 'sessionOpened') throw new Error(`a session was answered with ${result?.kind}`);
    return result.session;
  }

  czxidOf(path: string): Zxid {
    const answer = this.machine.get(path);
    if (answer.kind === 'error') throw new Error(`${answer.code} ${path}`);
    return answer.stat.czxid;
  }
}

const make = (path: string, data: string | null = '', more: Partial<Extract<Command, { kind: 'create' }>> = {}) =>
  ({ kind: 'create', path, data: data === null ? null : text(data), mode: 'persistent', ...more }) as const;
const set = (path: string, data: string, expectedVersion = -1) =>
  ({ kind: 'set', path, data: text(data), expectedVersion }) as const;

/**
 * Builds a log with every kind of command, mode and error, whose final state has every snapshot
 * record.
 */
export function buildStory(): Story {
  const story = new Story();
  story.lead(1, 1);
  story.write(make('/app', 'top'), make('/app/empty', ''), make('/app/null', null), make('/app/Grüße', '設定'));
  story.write(make('/queue/', 'x', { mode: 'persistentSequential' }), make('/queue'));
  story.write(...[1, 2, 3].map((n) => make('/queue/n-', `${n}`, { mode: 'persistentSequential' })));
  const lasting = story.open(30_000);
  const short = story.open(4_000);
  const closed = story.open(1_000);
  const third = story.open(2_000);
  for (const [session, path] of [
    [lasting, '/app/lasting'],
    [short, '/app/short'],
    [closed, '/app/closed'],
    [third, '/app/third'],
  ] as const) {
    story.write([make(path, 'mine', { mode: 'ephemeral' }), { session }]);
    story.write([make(`${path}-`, 'mine', { mode: 'ephemeralSequential' }), { session }]);
  }
  writeByName(story, lasting);
  makeWhatEnds(story);
  story.write([{ kind: 'sessionClose' }, { session: closed }], [set('/app', 'late'), { session: closed }]);
  story.write({ kind: 'sessionsExpire', sessions: [short, closed] });

  story.lead(2, 3);
  story.pass(-60_000);
  transact(story);
  story.write({ kind: 'registerWrite', value: text('42') }, { kind: 'registerGuess', value: text('41') });
  story.write({ kind: 'registerGuess', value: text('42') });
  story.write(new Uint8Array([0xff, 1, 2, 3]), new Uint8Array(0), set('/app', 'after what nobody can read'));

  story.lead(5, 2);
  story.pass(3_600_000);
  story.write({ kind: 'deleteRecursive', path: '/queue', expectedVersion: -1 });
  wander(story);
  return story;
}

/** Adds writes with write ids, including ordered writes and retries. */
function writeByName(story: Story, session: SessionId): void {
  const first = story.named(make('/app/once-', 'once', { mode: 'persistentSequential' }));
  story.write(first, story.named(set('/app', 'by name'), { session }), story.named(set('/app', 'refused', 77)));
  story.write(first, story.named(set('/app', 'in order'), { ordered: true }));
  const late = story.named(set('/app', 'late'));
  story.write(story.named(set('/app', 'too soon'), { ordered: true }), late);
  const [clientId, requestId] = ['klient-ż', 2 ** 40];
  story.write([set('/app', 'forgotten'), { writeId: { clientId, requestId, answeredThrough: 9 } }]);
  story.write([set('/app', 'other'), { writeId: { clientId, requestId, answeredThrough: 0 } }]);
}

/** Adds containers and TTL znodes: for each kind, one that is reaped and one that stays. */
function makeWhatEnds(story: Story): void {
  story.write(
    make('/container', 'c', { mode: 'container' }),
    make('/container/child'),
    make('/kept', 'c', { mode: 'container' }),
  );
  story.write({ kind: 'delete', path: '/container/child', expectedVersion: 0 });
  story.write(
    make('/ttl', 't', { mode: 'ttl', ttlMs: 5 }),
    make('/ttl-', 't', { mode: 'ttlSequential', ttlMs: 2 ** 40 - 1 }),
  );
  story.pass(1_000);
  const nodes = ['/container', '/kept', '/ttl', '/app'].map((path) => ({ path, czxid: story.czxidOf(path) }));
  story.write({ kind: 'reap', nodes });
}

function transact(story: Story): void {
  story.write(make('/quota'), {
    kind: 'setQuota',
    path: '/quota',
    quota: { countSoft: 2, countHard: 3, bytesHard: 20 },
  });
  story.write(make('/quota/a', '12345'), make('/quota/b', 'more than there is room for'), set('/quota', '123'));
  story.write(
    { kind: 'setQuota', path: '/app', quota: { bytesSoft: 1 } },
    { kind: 'setQuota', path: '/app', quota: null },
  );
  const compares = [
    { path: '/quota/a', operator: '=', target: 'exists', operand: true },
    { path: '/quota/a', operator: '<', target: 'version', operand: 1 },
    { path: '/quota/a', operator: '>', target: 'czxid', operand: { epoch: 1, counter: 1 } },
    { path: '/quota/a', operator: '!=', target: 'value', operand: null },
  ] as const;
  const branch = [
    { kind: 'check', path: '/quota/a', expectedVersion: 0 },
    { kind: 'checkAbsent', path: '/quota/c' },
    make('/app/transaction', 'all'),
    set('/quota/a', 'none'),
    { kind: 'delete', path: '/app/null', expectedVersion: -1 },
    { kind: 'get', path: '/quota/a' },
    { kind: 'exists', path: '/app/null' },
  ] as const;
  story.write(story.named({ kind: 'transaction', compares, then: branch, else: [] }));
  story.write({ kind: 'transaction', compares, then: branch, else: [{ kind: 'get', path: '/quota/a' }] });
  story.write({ kind: 'transaction', compares: [], then: [make('/app/undone'), set('/nowhere', '')], else: [] });
}

/** Adds random writes on a few paths, to cover combinations that the script misses. */
function wander(story: Story): void {
  const random = makeRandom(14);
  const path = (): string => `/w/${'abc'[random(3)]}${random(2) === 0 ? '' : `/${'de'[random(2)]}`}`;
  story.write(make('/w'));
  for (let block = 0; block < 40; block++) {
    const writes = Array.from({ length: 1 + random(4) }, (): Write => {
      const [where, version] = [path(), random(4) === 0 ? random(3) : -1];
      const chosen = random(9);
      if (chosen < 3) return make(where, 'x'.repeat(random(30)), { ifAbsent: chosen === 0 });
      if (chosen < 6) return story.named(set(where, `${block}`.repeat(random(12)), version));
      if (chosen === 6) return make(`${where}-`, null, { mode: 'persistentSequential' });
      return { kind: chosen === 7 ? 'delete' : 'deleteRecursive', path: where, expectedVersion: version };
    });
    story.write(...writes);
  }
}
