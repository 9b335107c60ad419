import { createHash, randomInt, type Hash } from 'node:crypto';
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { formatZxid, sameZxid, type Block } from '@zkl/consensus';
import { ZnodeStateMachine, type ChangeHistory } from '@zkl/state-machine';
import { DigestCheck } from './digest-check.ts';
import { FRAME, FrameWriter, openingOf, withFrames, type FrameReader } from './frames.ts';
import { beginBackup, encodeHead, type BackupHead } from './headers.ts';
import { joinRecords, splitRecords } from './records.ts';
import type { Moment } from './restore-point.ts';

/** The parts of a backup file: its header, a snapshot, and the log blocks after the snapshot. */
export interface BackupContent {
  readonly head: BackupHead;
  readonly snapshot: AsyncIterable<Uint8Array> | Iterable<Uint8Array>;
  readonly blocks: AsyncIterable<readonly Block[]> | Iterable<readonly Block[]>;
}

/** The header and the state of a backup file that was read completely and verified. */
export interface RestoredFile {
  readonly head: BackupHead;
  readonly state: ZnodeStateMachine;
}

/**
 * Encodes a backup file as a sequence of chunks. Each chunk is valid only until the next is
 * requested.
 *
 * @param hash - An unused SHA-256 hash. It is updated with every byte of the file.
 */
export async function* encodeBackup(
  { head, snapshot, blocks }: BackupContent,
  hash: Hash = createHash('sha256'),
): AsyncGenerator<Uint8Array, void> {
  const writer = new FrameWriter();
  const hashed = (pieces: readonly Uint8Array[]): readonly Uint8Array[] => {
    for (const piece of pieces) hash.update(piece);
    return pieces;
  };
  yield* hashed([openingOf('backup'), ...writer.frame(FRAME.head, encodeHead(head))]);
  for await (const chunk of snapshot) if (chunk.byteLength > 0) yield* hashed(writer.frame(FRAME.snapshot, chunk));
  for await (const run of blocks) yield* hashed(writer.frame(FRAME.blocks, joinRecords(run)));
  yield* hashed(writer.frame(FRAME.foot, hash.copy().digest()));
}

/**
 * Rebuilds the state stored in a backup file, and verifies all checksums and the state digest.
 *
 * @param check - If given, a digest that differs is recorded there instead of being thrown.
 * @param history - Records the changes that the state goes through.
 * @throws BackupError
 */
export async function decodeBackup(
  frames: FrameReader,
  check?: DigestCheck,
  history?: ChangeHistory,
): Promise<RestoredFile> {
  const head = await beginBackup(frames);
  const state = new ZnodeStateMachine({ limits: head.firstLimits, hashSeed: randomInt(2 ** 32), history });
  state.recall({ historyId: idOf(head.history), parentId: idOf(head.parentHistory), plan: head.plan });
  let frame = await frames.next();
  async function* snapshot(): AsyncGenerator<Uint8Array> {
    for (; frame?.kind === FRAME.snapshot; frame = await frames.next()) yield frame.body;
    if (frame === undefined) throw frames.truncated();
  }
  await frames.decoding(async () => {
    if (frame?.kind === FRAME.snapshot) await state.restore(snapshot());
    for (; frame?.kind === FRAME.blocks; frame = await frames.next()) {
      for (const block of splitRecords(frame.body, state.appliedZxid)) state.apply(block, false);
    }
  });
  if (frame === undefined) throw frames.truncated();
  if (frame.kind !== FRAME.foot) throw frames.damaged('a frame has an unexpected type');
  if (!frame.body.equals(frames.sha256)) throw frames.damaged('the file does not match its SHA-256');
  if (!sameZxid(state.appliedZxid, head.zxid))
    throw frames.damaged(`the data does not end at ${formatZxid(head.zxid)}, as the header says`);
  const digests = check ?? new DigestCheck();
  digests.compare(frames, state, head.digest);
  if (check === undefined && digests.mismatch !== undefined) throw digests.mismatch;
  await frames.requireEnd();
  return { head, state };
}

/**
 * The last write of a backup. If the state has its time only from a clock that was ahead, the time
 * of saving is the closest that is known.
 */
export function lastWriteIn({ head, state: { lastWriteMs } }: RestoredFile): Moment {
  return { zxid: head.zxid, timeMs: lastWriteMs > Date.now() ? Math.min(lastWriteMs, head.savedAtMs) : lastWriteMs };
}

/** Reads the header of a backup file, without verifying the rest. @throws BackupError */
export function readBackupHead(file: string): Promise<BackupHead> {
  return withFrames(file, beginBackup);
}

/**
 * Lists the paths of the backup files in a directory. It omits the `._NAME` files in which macOS
 * stores the attributes of each file in archives and on file shares.
 */
export async function backupsIn(directory: string): Promise<string[]> {
  const entries = await readdir(directory, { withFileTypes: true });
  const names = entries.filter((entry) => entry.isFile() || entry.isSymbolicLink()).map(({ name }) => name);
  return names.filter((name) => name.endsWith('.zklb') && !name.startsWith('._')).map((name) => join(directory, name));
}

export function idOf(hex: string | undefined): Uint8Array | undefined {
  return hex === undefined ? undefined : Uint8Array.from(Buffer.from(hex, 'hex'));
}
