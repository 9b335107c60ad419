// Writes ZooKeeper's snapshots and logs, for tests and benchmarks.
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { ImportedStat } from '@zkl/state-machine';
import { OPEN_ACL, ZXID_ZERO, type Acl, type Zxid } from '@zkl/wire';
import { JuteWriter } from '../jute.ts';
import { OP } from '../protocol.ts';
import { adler32 } from '../import/adler32.ts';
import type { DataFile } from '../import/data-files.ts';
import { hex } from '../import/import-error.ts';
import { DIGEST_VERSION } from '../import/transactions.ts';
import { writeAcl } from './requests.ts';

export const TIME_MS = Date.UTC(2024, 0, 1);

export function zxid(epoch: number, counter: number): Zxid {
  return { epoch, counter };
}

/** A znode of a snapshot. The root's path is empty. */
export interface TestZnode extends Partial<ImportedStat> {
  readonly path: string;
  readonly data?: Uint8Array | null;
  /** Default -1, which is the open ACL. */
  readonly aclKey?: number;
  readonly owner?: Zxid;
}

export interface TestSnapshot {
  readonly sessions?: readonly (readonly [id: Zxid, timeoutMs: number])[];
  readonly acls?: ReadonlyMap<number, Acl>;
  /** Parents first. */
  readonly znodes: Iterable<TestZnode>;
  /** The zxid in the digest that ZooKeeper 3.6 and later append. */
  readonly digestZxid?: Zxid | undefined;
  /** The zxid that ZooKeeper 3.9 appends. */
  readonly lastZxid?: Zxid | undefined;
}

export function encodeSnapshot({
  sessions = [],
  acls = new Map(),
  znodes,
  digestZxid,
  lastZxid,
}: TestSnapshot): Buffer {
  const out = header('ZKSN').int(sessions.length);
  for (const [id, timeoutMs] of sessions) out.zxid(id).int(timeoutMs);
  out.int(acls.size);
  for (const [key, acl] of acls) writeAcl(out.long(key), acl);
  for (const znode of znodes) {
    const { czxid = ZXID_ZERO, mzxid = ZXID_ZERO, pzxid = ZXID_ZERO, ctimeMs = 0, mtimeMs = 0 } = znode;
    const { version = 0, creates = 0, aversion = 0 } = znode;
    out.text(znode.path).buffer(znode.data ?? null);
    out.long(znode.aclKey ?? -1);
    out.zxid(czxid).zxid(mzxid).long(ctimeMs).long(mtimeMs);
    out.int(version).int(creates).int(aversion);
    out.zxid(znode.owner ?? ZXID_ZERO).zxid(pzxid);
  }
  seal(out.text('/'));
  if (digestZxid !== undefined) seal(out.zxid(digestZxid).int(DIGEST_VERSION).long(0));
  if (lastZxid !== undefined) seal(out.zxid(lastZxid));
  return out.take();
}

/** A transaction without its header, or an operation of a multi. */
export interface Operation {
  readonly type: number;
  readonly body: Buffer;
}

function operation(type: number, write: (out: JuteWriter) => unknown): Operation {
  const out = new JuteWriter();
  write(out);
  return { type, body: out.take() };
}

interface CreateOptions {
  readonly data?: Uint8Array | null;
  readonly acl?: Acl | undefined;
  readonly type?: number;
  readonly isEphemeral?: boolean;
  readonly ttlMs?: number;
}

export const txn = {
  /** @param creates - The parent's count of creates, including this one. */
  create: (path: string, creates: number, options: CreateOptions = {}): Operation => {
    const { data = null, acl = OPEN_ACL, isEphemeral = false, ttlMs } = options;
    const { type = ttlMs === undefined ? OP.create : OP.createTtl } = options;
    return operation(type, (out) => {
      writeAcl(out.text(path).buffer(data), acl);
      if (type === OP.create || type === OP.create2) out.bool(isEphemeral);
      out.int(creates);
      if (ttlMs !== undefined) out.long(ttlMs);
    });
  },
  delete: (path: string, type: number = OP.delete): Operation => operation(type, (out) => out.text(path)),
  setData: (path: string, data: Uint8Array | null, version: number, type: number = OP.setData): Operation =>
    operation(type, (out) => out.text(path).buffer(data).int(version)),
  setAcl: (path: string, acl: Acl, aversion: number): Operation =>
    operation(OP.setAcl, (out) => writeAcl(out.text(path), acl).int(aversion)),
  check: (path: string): Operation => operation(OP.check, (out) => out.text(path).int(0)),
  error: (): Operation => operation(OP.error, (out) => out.int(-101)),
  createSession: (timeoutMs: number): Operation => operation(OP.createSession, (out) => out.int(timeoutMs)),
  /** @param paths - Omitted before ZooKeeper 3.6. */
  closeSession: (paths?: readonly string[]): Operation =>
    operation(OP.closeSession, (out) => paths && out.texts(paths)),
  multi: (...operations: readonly Operation[]): Operation =>
    operation(OP.multi, (out) => {
      out.int(operations.length);
      for (const { type, body } of operations) out.int(type).buffer(body);
    }),
};

export interface TestTransaction extends Operation {
  readonly zxid: Zxid;
  readonly session?: Zxid | undefined;
  /** Default: `TIME_MS` plus the counter of the zxid. */
  readonly timeMs?: number;
  readonly digest?: Zxid | undefined;
}

/** Gives operations consecutive zxids. */
export function numbered(first: Zxid, operations: readonly Omit<TestTransaction, 'zxid'>[]): TestTransaction[] {
  return operations.map((one, at) => ({ ...one, zxid: zxid(first.epoch, first.counter + at) }));
}

export function encodeLog(transactions: Iterable<TestTransaction>, paddingBytes = 64): Buffer {
  const out = header('ZKLG');
  for (const { zxid: id, session = ZXID_ZERO, timeMs = TIME_MS + id.counter, type, body, digest } of transactions) {
    const frame = out.long(0).beginFrame();
    out.zxid(session).int(0).zxid(id).long(timeMs).int(type).raw(body);
    if (digest !== undefined) out.int(DIGEST_VERSION).zxid(digest);
    out.endFrame(frame).setInt(frame - 4, adler32(out.bytes, frame + 4, out.length));
    out.raw(Buffer.from('B'));
  }
  return out.raw(Buffer.alloc(paddingBytes)).take();
}

export function fileName(kind: 'snapshot' | 'log', id: Zxid): string {
  return `${kind}.${hex(id).slice(2)}`;
}

/** A file in memory that is read in chunks of `chunkBytes`. */
export function memoryFile(kind: 'snapshot' | 'log', id: Zxid, bytes: Uint8Array, chunkBytes = 1 << 16): DataFile {
  return {
    path: fileName(kind, id),
    zxid: id,
    async *open() {
      for (let at = 0; at < bytes.length; at += chunkBytes)
        yield await Promise.resolve(bytes.subarray(at, at + chunkBytes));
    },
  };
}

/** Writes files, by their names, into `directory/version-2`. */
export async function writeDataDir(
  directory: string,
  files: Readonly<Record<string, Uint8Array | string>>,
): Promise<string> {
  await mkdir(join(directory, 'version-2'), { recursive: true });
  for (const [name, content] of Object.entries(files)) await writeFile(join(directory, 'version-2', name), content);
  return directory;
}

function header(magic: string): JuteWriter {
  return new JuteWriter().raw(Buffer.from(magic)).int(2).long(0);
}

function seal(out: JuteWriter): void {
  out.long(adler32(out.bytes, 0, out.length)).text('/');
}
