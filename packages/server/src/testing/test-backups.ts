// Test helpers: the files that a server and `zkl backup follow` would write, without a server.
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { endOf, joinOperations, ZXID_ZERO, type Block, type Zxid } from '@zkl/consensus';
import { ZnodeStateMachine } from '@zkl/state-machine';
import { encodeCommand, type Command } from '@zkl/wire';
import { encodeBackup } from '../backup/backup-file.ts';
import { followPath } from '../backup/continuous-backup-file-names.ts';
import { FRAME, FrameWriter, openingOf } from '../backup/frames.ts';
import { encodeHead, type BackupHead, type LogHeader } from '../backup/headers.ts';
import { joinRecords } from '../backup/records.ts';

export const MINUTE_MS = 60_000;
export const WRONG_DIGEST = 'ff'.repeat(8);

export const uuidOf = (digit: string): string => digit.repeat(32);

export function creation(path: string, text = ''): Command {
  return { kind: 'create', path, data: Buffer.from(text), mode: 'persistent' };
}

/** Creates a directory that is removed when the current test ends. */
export async function directoryOfTest(onTestFinished: (remove: () => Promise<void>) => void): Promise<string> {
  const directory = await mkdtemp(join(tmpdir(), 'zkl-backup-'));
  onTestFinished(() => rm(directory, { recursive: true }));
  return directory;
}

/** Flips a bit in the first occurrence of `text`. */
export async function corrupt(file: string, text: string): Promise<void> {
  const bytes = await readFile(file);
  const at = bytes.indexOf(text);
  bytes.writeUInt8(bytes.readUInt8(at) ^ 1, at);
  await writeFile(file, bytes);
}

/** Writes a backup of `state`. By default it lists no member, so a restore probes no address. */
export function writeBackup(file: string, state: ZnodeStateMachine, more: Partial<BackupHead> = {}): Promise<void> {
  const { appliedZxid: zxid, firstLimits, timeMs, digest, znodeCount: znodes } = state;
  const { level, plan, limits } = state.rules;
  const server = { release: '0.2.0', clusterId: 'zkl', serverId: 1, members: [], maxSessionTimeoutMs: 1 };
  const data = { level, plan, limits, firstLimits, zxid, snapshotZxid: zxid, timeMs, digest, znodes };
  const head = { ...server, ...data, savedAtMs: Date.now(), ...more };
  return writeFile(file, encodeBackup({ head, snapshot: state.snapshot(), blocks: [] }));
}

/** The log of a cluster. Its methods identify a state by the number of blocks that it includes. */
export class TestLog {
  readonly blocks: Block[] = [];

  constructor(length = 0) {
    while (this.length < length) this.add();
  }

  get length(): number {
    return this.blocks.length;
  }

  /** Appends a block. By default, block N creates `/znode-N` at minute N. */
  add(commands = [creation(`/znode-${this.length + 1}`)], more: Partial<Block> = {}): this {
    const before = this.zxidAt();
    const { epoch = before.epoch || 1 } = more;
    const writes = commands.map((command) => encodeCommand(command));
    this.blocks.push({
      epoch,
      leader: 1,
      firstCounter: epoch === before.epoch ? before.counter + 1 : 1,
      count: writes.length,
      prevEpoch: before.epoch,
      prevCounter: before.counter,
      committedEpoch: before.epoch,
      committedCounter: before.counter,
      timeMs: (this.length + 1) * MINUTE_MS,
      payload: joinOperations(writes, Buffer.concat(writes).byteLength),
      record: undefined,
      ...more,
    });
    return this;
  }

  addMembers(members: NonNullable<Block['members']>): this {
    return this.add([], { members, count: 1, timeMs: 0 });
  }

  zxidAt(length = this.length): Zxid {
    return length === 0 ? ZXID_ZERO : endOf(this.blocks[length - 1]!);
  }

  stateAt(length = this.length): ZnodeStateMachine {
    const state = new ZnodeStateMachine();
    for (const block of this.blocks.slice(0, length)) state.apply(block);
    return state;
  }

  /** Adds a full backup to a directory of `zkl backup follow`, and returns its path. */
  async saveFull(directory: string, chain: number, length: number, head?: Partial<BackupHead>): Promise<string> {
    const file = followPath(directory, chain, this.zxidAt(length), 'zklb');
    await writeBackup(file, this.stateAt(length), head);
    return file;
  }

  /** Adds a log file without digests that leads from one state to another, and returns its path. */
  async saveLog(
    directory: string,
    chain: number,
    [from, to]: [number, number],
    head?: Partial<LogHeader>,
  ): Promise<string> {
    const after = this.zxidAt(from);
    const file = followPath(directory, chain, after, 'zklw');
    const writer = new FrameWriter();
    const header = writer.frame(FRAME.head, encodeHead({ after, ...head }));
    const frames = this.blocks.slice(from, to).flatMap((block) => writer.frame(FRAME.blocks, joinRecords([block])));
    await writeFile(file, Buffer.concat([openingOf('log'), ...header, ...frames]));
    return file;
  }
}
