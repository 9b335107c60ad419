import { endOf, endsAfter, type Block } from '../core/block.ts';
import { compareZxid, maxZxid, minZxid, sameZxid, ZXID_ZERO, type Zxid } from '../core/zxid.ts';
import {
  ARGUMENT_REFUSED,
  chainOfBlocksFault,
  checkedChunks,
  copyChunkArray,
  copyStoredBlock,
  truncationFault,
  writeFault,
  zxidFault,
} from '../node/log-store-checks.ts';
import type { HardState, LogRead, LogStore, LogWrite, RecoveredLog, SnapshotReader } from '../node/ports.ts';
import { splitSnapshot, type StateSnapshot } from '../node/snapshot/snapshot-prefix.ts';
import { StoredMemberLists } from '../node/stored-member-lists.ts';

export interface MemoryLogStoreOptions {
  /** The bytes of log to keep before the newest snapshot. Default 1 MiB. */
  readonly retainBytes?: number;
}

interface StoredSnapshot extends Pick<StateSnapshot, 'zxid' | 'memberList'> {
  readonly bytes: Uint8Array;
}

/**
 * An in-memory `LogStore` for tests. Its contents survive `close` and `open`, as on a disk, so a
 * server can be restarted on the same instance.
 */
export class MemoryLogStore implements LogStore {
  readonly storesMemberLists: boolean = true;
  readonly #retainBytes: number;
  #blocks: Block[] = [];
  #first: Zxid = ZXID_ZERO;
  #hardState: HardState = { acceptedEpoch: 0, currentEpoch: 0 };
  #snapshot: StoredSnapshot | undefined;
  #bytesSinceSnapshot = 0;
  /** The zxids of the snapshots that are being saved and still match the log. */
  readonly #saving = new Set<Zxid>();

  constructor(options: MemoryLogStoreOptions = {}) {
    this.#retainBytes = options.retainBytes ?? 1 << 20;
  }

  get bytesSinceSnapshot(): number {
    return this.#bytesSinceSnapshot;
  }

  get sizeBytes(): number {
    const log = this.#blocks.reduce((sum, block) => sum + block.payload.byteLength, 0);
    return log + (this.#snapshot?.bytes.byteLength ?? 0);
  }

  open(): Promise<RecoveredLog> {
    if (this.#snapshot && compareZxid(this.#snapshot.zxid, this.#last) > 0) this.#restartAt(this.#snapshot.zxid);
    let committedZxid = this.#snapshot?.zxid ?? ZXID_ZERO;
    for (const { committedEpoch: epoch, committedCounter: counter } of this.#blocks) {
      committedZxid = maxZxid(committedZxid, { epoch, counter });
    }
    const lists = new StoredMemberLists();
    for (const block of this.#blocks) lists.push(block);
    return Promise.resolve({
      hardState: { ...this.#hardState },
      lastZxid: { ...this.#last },
      firstZxid: { ...this.#first },
      snapshotZxid: this.#snapshot && { ...this.#snapshot.zxid },
      committedZxid: { ...minZxid(committedZxid, this.#last) },
      damage: undefined,
      memberLists: lists.recovered(this.#snapshot, committedZxid),
    });
  }

  write(write: LogWrite): Promise<void> {
    return new Promise((resolve) => resolve(this.#write(write)));
  }

  #write(write: LogWrite): void {
    refuse(writeFault(write));
    const { truncateTo, blocks, hardState } = write;
    const snapshots = this.#snapshot ? [this.#snapshot] : [];
    refuse(truncateTo && truncationFault(truncateTo, this.#read(truncateTo, 1), this.#first, snapshots));
    refuse(chainOfBlocksFault(blocks, truncateTo ?? this.#last));
    if (truncateTo !== undefined) this.#truncateTo(truncateTo);
    for (const block of blocks) {
      this.#blocks.push(copyStoredBlock(block));
      this.#bytesSinceSnapshot += block.payload.byteLength;
    }
    if (hardState !== undefined) this.#hardState = { ...hardState };
  }

  read(after: Zxid, maxBytes: number): Promise<LogRead> {
    return new Promise((resolve) => resolve(this.#read(after, maxBytes)));
  }

  #read(after: Zxid, maxBytes: number): LogRead {
    refuse(zxidFault('after', after));
    if (compareZxid(after, this.#first) < 0) return { kind: 'gone' };
    const from = this.#blocks.findIndex((block) => endsAfter(block, after));
    const start = from < 0 ? this.#blocks.length : from;
    const at = start > 0 ? endOf(this.#blocks[start - 1]!) : this.#first;
    if (!sameZxid(at, after)) return { kind: 'diverged', at: { ...at } };
    const blocks: Block[] = [];
    let bytes = 0;
    for (let i = start; i < this.#blocks.length && (blocks.length === 0 || bytes < maxBytes); i++) {
      blocks.push(copyStoredBlock(this.#blocks[i]!));
      bytes += this.#blocks[i]!.payload.byteLength;
    }
    return { kind: 'blocks', blocks };
  }

  async saveSnapshot(upTo: Zxid, chunks: Iterable<Uint8Array> | AsyncIterable<Uint8Array>): Promise<void> {
    const since = this.#bytesSinceSnapshot;
    const zxid = { ...upTo };
    this.#saving.add(zxid);
    try {
      const snapshot = await collectSnapshot(zxid, chunks);
      if (!this.#saving.has(zxid) || compareZxid(zxid, this.#snapshot?.zxid ?? ZXID_ZERO) < 0) {
        const message =
          'The snapshot was discarded: one with a later zxid exists, or the log was truncated or replaced.';
        throw Object.assign(new Error(message), { code: 'SNAPSHOT_OVERTAKEN' });
      }
      this.#snapshot = snapshot;
    } finally {
      this.#saving.delete(zxid);
    }
    this.#bytesSinceSnapshot -= since;
    this.#purge(zxid);
  }

  openSnapshot(): Promise<(SnapshotReader & AsyncDisposable) | undefined> {
    return Promise.resolve(this.#snapshot && readerOf(this.#snapshot));
  }

  async installSnapshot(zxid: Zxid, chunks: AsyncIterable<Uint8Array>): Promise<void> {
    this.#snapshot = await collectSnapshot({ ...zxid }, chunks);
    this.#restartAt(this.#snapshot.zxid);
  }

  #restartAt(zxid: Zxid): void {
    this.#saving.clear();
    this.#blocks = [];
    this.#first = zxid;
    this.#bytesSinceSnapshot = 0;
  }

  close(): Promise<void> {
    return Promise.resolve();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  get #last(): Zxid {
    return this.#blocks.length > 0 ? endOf(this.#blocks[this.#blocks.length - 1]!) : this.#first;
  }

  #truncateTo(zxid: Zxid): void {
    for (const saving of this.#saving) if (compareZxid(saving, zxid) > 0) this.#saving.delete(saving);
    while (this.#blocks.length > 0 && endsAfter(this.#blocks[this.#blocks.length - 1]!, zxid)) this.#blocks.pop();
    if (this.#snapshot !== undefined && compareZxid(this.#snapshot.zxid, zxid) > 0) this.#snapshot = undefined;
  }

  #purge(upTo: Zxid): void {
    let behind = 0;
    let index = this.#blocks.findIndex((block) => endsAfter(block, upTo));
    if (index < 0) index = this.#blocks.length;
    while (index > 0 && behind < this.#retainBytes) behind += this.#blocks[--index]!.payload.byteLength;
    if (index === 0) return;
    this.#first = endOf(this.#blocks[index - 1]!);
    this.#blocks = this.#blocks.slice(index);
  }
}

function refuse(fault: string | undefined): void {
  if (fault === undefined) return;
  throw Object.assign(new Error(`${ARGUMENT_REFUSED}: ${fault}.`), { code: 'ARGUMENT_INVALID' });
}

async function collectSnapshot(
  zxid: Zxid,
  chunks: Iterable<Uint8Array> | AsyncIterable<Uint8Array>,
): Promise<StoredSnapshot> {
  refuse(zxidFault('zxid', zxid));
  const bytes = await collect(checkedChunks(copyChunkArray(chunks), refuse));
  const { memberList } = await splitSnapshot(readerOf({ zxid, bytes }));
  return { zxid, bytes, memberList };
}

function readerOf({ zxid, bytes }: StoredSnapshot): SnapshotReader & AsyncDisposable {
  const close = () => Promise.resolve();
  return { zxid: { ...zxid }, sizeBytes: bytes.byteLength, chunks: slices(bytes), close, [Symbol.asyncDispose]: close };
}

async function collect(chunks: Iterable<Uint8Array> | AsyncIterable<Uint8Array>): Promise<Uint8Array> {
  const parts: Uint8Array[] = [];
  for await (const chunk of chunks) parts.push(new Uint8Array(chunk));
  const bytes = new Uint8Array(parts.reduce((sum, part) => sum + part.byteLength, 0));
  let at = 0;
  for (const part of parts) {
    bytes.set(part, at);
    at += part.byteLength;
  }
  return bytes;
}

async function* slices(bytes: Uint8Array): AsyncIterable<Uint8Array> {
  const CHUNK = 64 << 10;
  for (let at = 0; at < bytes.byteLength; at += CHUNK) {
    yield await Promise.resolve(bytes.slice(at, Math.min(at + CHUNK, bytes.byteLength)));
  }
}
