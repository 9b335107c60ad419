import { joinOperations, type Block } from '@zkl/consensus';
import { ZnodeStateMachine, type Result } from '@zkl/state-machine';
import { encodeCommand, type Command, type CommandTags, type SessionId, type Zxid } from '@zkl/wire';

/** A command, a command with tags, or raw bytes that are not a valid command. */
export type Write = Command | readonly [Command, CommandTags] | Uint8Array;

/** A log block, with the results that the recorded release produced for it. */
export interface TracedBlock {
  readonly block: Block;
  readonly results: readonly Result[];
  /** The digest of the state machine after it has applied this block. */
  readonly digest: string;
}

const START_MS = 1_700_000_000_000;
export const text = (value: string): Uint8Array => new Uint8Array(Buffer.from(value));

/** Builds a log, and applies each block to a state machine as it is added. */
export class Story {
  readonly machine = new ZnodeStateMachine();
  readonly blocks: TracedBlock[] = [];
  /** The blocks after which a server saves a snapshot. */
  readonly snapshotsAfter: Set<TracedBlock | undefined> = new Set();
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

  saveSnapshot(): void {
    this.snapshotsAfter.add(this.blocks.at(-1));
  }

  /** Proposes to reap these znodes, whether or not they are due. */
  reap(...paths: readonly string[]): void {
    this.write({ kind: 'reap', nodes: paths.map((path) => ({ path, czxid: this.#czxidOf(path) })) });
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

  #czxidOf(path: string): Zxid {
    const answer = this.machine.get(path);
    if (answer.kind === 'error') throw new Error(`${answer.code} ${path}`);
    return answer.stat.czxid;
  }
}

export const make = (
  path: string,
  data: string | null = '',
  more: Partial<Extract<Command, { kind: 'create' }>> = {},
) => ({ kind: 'create', path, data: data === null ? null : text(data), mode: 'persistent', ...more }) as const;
export const set = (path: string, data: string, expectedVersion = -1) =>
  ({ kind: 'set', path, data: text(data), expectedVersion }) as const;
