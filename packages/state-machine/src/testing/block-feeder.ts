import {
  ByteWriter,
  encodeCommand,
  type Command,
  type CommandTags,
  type CreateCommand,
  type CreateMode,
  type Result,
  type SessionId,
  type TransactionCommand,
  type WriteId,
} from '@zkl/wire';
import { withQuotaMark } from '@zkl/wire/internal';
import type { CommittedBlock } from '../committed-block.ts';
import type { TtlClock } from '../read-result-types.ts';
import { ZnodeStateMachine, type ZnodeStateMachineOptions } from '../znode-state-machine.ts';

/** A command with its optional tags, as tests pass it to a `Feeder`. */
export interface Write extends CommandTags {
  readonly command: Command;
  readonly keepsQuotas?: boolean | undefined;
}

export function encodeWrite({ command, keepsQuotas, ...tags }: Write): Uint8Array {
  const bytes = encodeCommand(command, tags);
  return keepsQuotas === true ? withQuotaMark(bytes) : bytes;
}

/** Builds a block's payload from encoded writes. */
function frame(writes: readonly Uint8Array[]): Uint8Array {
  const writer = new ByteWriter();
  for (const bytes of writes) {
    writer.u32(bytes.length);
    writer.raw(bytes);
  }
  return writer.content().slice();
}

export function blockOf(writes: readonly Uint8Array[], fields: Partial<CommittedBlock> = {}): CommittedBlock {
  return {
    epoch: 1,
    leader: 1,
    firstCounter: 1,
    count: writes.length,
    timeMs: 1000,
    payload: frame(writes),
    ...fields,
  };
}

export function bytesOf(text: string): Uint8Array {
  return new Uint8Array([...text].map((character) => character.charCodeAt(0)));
}

const dataOf = (text: string | null): Uint8Array | null => (text === null ? null : bytesOf(text));

/** A test driver that applies writes to a state machine in consecutive blocks, 1 ms apart. */
export class Feeder {
  readonly machine: ZnodeStateMachine;
  epoch = 1;
  counter = 0;
  timeMs = 1000;
  leader = 1;

  constructor(options: ZnodeStateMachineOptions = {}, machine = new ZnodeStateMachine(options)) {
    this.machine = machine;
  }

  /** Applies encoded writes as one block. */
  applyBytes(writes: readonly Uint8Array[]): readonly Result[] {
    this.timeMs++;
    const block = blockOf(writes, {
      epoch: this.epoch,
      leader: this.leader,
      firstCounter: this.counter + 1,
      timeMs: this.timeMs,
    });
    this.counter += writes.length;
    return this.machine.apply(block);
  }

  applyAll(writes: readonly Write[]): readonly Result[] {
    return this.applyBytes(writes.map(encodeWrite));
  }

  apply(command: Command, writeId?: WriteId): Result {
    return this.applyAll([{ command, writeId }])[0]!;
  }

  /** Applies a command with tags, such as a session or a write id. */
  send(command: Command, tags: CommandTags = {}): Result {
    return this.applyAll([{ command, ...tags }])[0]!;
  }

  raiseLevel(level: number): Result {
    return this.apply({
      kind: 'raiseLevel',
      level,
      limits: this.machine.rules.limits,
      history: { id: new Uint8Array(16) },
    });
  }

  /** Opens a session, and returns its id. */
  open(timeoutMs = 1000): SessionId {
    const result = this.apply({ kind: 'sessionOpen', timeoutMs, secretHash: new Uint8Array(32).fill(this.counter) });
    if (result.kind !== 'sessionOpened') throw new Error(result.kind);
    return result.session;
  }

  /** Creates a znode with the given mode. */
  make(path: string, mode: CreateMode, session?: SessionId, more: Partial<CreateCommand> = {}): Result {
    const ttl = mode === 'ttl' || mode === 'ttlSequential' ? { ttlMs: 1000 } : {};
    return this.send({ kind: 'create', path, data: bytesOf(''), mode, ...ttl, ...more }, { session });
  }

  transact(transaction: Partial<TransactionCommand>, session?: SessionId): Result {
    return this.send({ kind: 'transaction', compares: [], then: [], else: [], ...transaction }, { session });
  }

  create(path: string, data: string | null = '', writeId?: WriteId): Result {
    return this.apply({ kind: 'create', path, data: dataOf(data), mode: 'persistent' }, writeId);
  }

  createSequential(path: string, data: string | null = '', writeId?: WriteId): Result {
    return this.apply({ kind: 'create', path, data: dataOf(data), mode: 'persistentSequential' }, writeId);
  }

  set(path: string, data: string | null, expectedVersion = -1, writeId?: WriteId): Result {
    return this.apply({ kind: 'set', path, data: dataOf(data), expectedVersion }, writeId);
  }

  delete(path: string, expectedVersion = -1, writeId?: WriteId): Result {
    return this.apply({ kind: 'delete', path, expectedVersion }, writeId);
  }

  writeRegister(value: string, writeId?: WriteId): Result {
    return this.apply({ kind: 'registerWrite', value: bytesOf(value) }, writeId);
  }

  guessRegister(value: string, writeId?: WriteId): Result {
    return this.apply({ kind: 'registerGuess', value: bytesOf(value) }, writeId);
  }
}

/** A clock that computes the ages of znodes from their timestamps in the log. */
export function clockAt(nowMs: number): TtlClock {
  return { nowMs, ageMs: (_, mtimeMs) => nowMs - mtimeMs };
}
