import { createHash, randomInt, type Hash } from 'node:crypto';
import { formatZxid, sameZxid, type Block } from '@zkl/consensus';
import { ZnodeStateMachine } from '@zkl/state-machine';
import { FRAME, FrameWriter, openingOf, withFrames, type FrameReader } from './frames.js';
import { beginBackup, encodeHead, type BackupHead } from './heads.js';
import { joinRecords, splitRecords } from './records.js';

/** What a backup file is made from. */
export interface BackupContent {
  readonly head: BackupHead;
  readonly snapshot: AsyncIterable<Uint8Array> | Iterable<Uint8Array>;
  readonly blocks: AsyncIterable<readonly Block[]> | Iterable<readonly Block[]>;
}

/** A backup file that was read to its end, and found whole. */
export interface RestoredFile {
  readonly head: BackupHead;
  readonly state: ZnodeStateMachine;
}

/**
 * The bytes of a backup file, in pieces that are good until the next is asked for.
 *
 * @param hash - A new SHA-256. It is given all bytes.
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

/** Makes the state that a backup file holds, and checks all of it. @throws BackupError */
export async function decodeBackup(frames: FrameReader): Promise<RestoredFile> {
  const head = await beginBackup(frames);
  const state = new ZnodeStateMachine({ limits: head.firstLimits, hashSeed: randomInt(2 ** 32) });
  state.recall({ historyId: idOf(head.history), parentId: idOf(head.parentHistory), plan: head.plan });
  let frame = await frames.next();
  async function* snapshot(): AsyncGenerator<Uint8Array> {
    for (; frame?.kind === FRAME.snapshot; frame = await frames.next()) yield frame.body;
  }
  await frames.decoding(async () => {
    if (frame?.kind === FRAME.snapshot) await state.restore(snapshot());
    for (; frame?.kind === FRAME.blocks; frame = await frames.next()) {
      for (const block of splitRecords(frame.body, state.appliedZxid)) state.apply(block, false);
    }
  });
  if (frame === undefined) throw frames.damaged('it is cut off');
  if (frame.kind !== FRAME.foot) throw frames.damaged('a frame is out of place');
  if (!frame.body.equals(frames.sha256)) throw frames.damaged('the file does not match its SHA-256');
  if (!sameZxid(state.appliedZxid, head.zxid)) throw frames.damaged(`it does not end at ${formatZxid(head.zxid)}`);
  requireDigest(frames, state, head.digest);
  await frames.requireEnd();
  return { head, state };
}

/** Holds a restored state against the digest that the server had at the same zxid. */
export function requireDigest(frames: FrameReader, state: ZnodeStateMachine, digest: string): void {
  if (state.digest === digest) return;
  const at = formatZxid(state.appliedZxid);
  throw frames.damaged(`the state at ${at} has the digest ${state.digest}, and the server had ${digest}`);
}

/** What a backup file says of itself. The rest of it is not checked. @throws BackupError */
export function readBackupHead(file: string): Promise<BackupHead> {
  return withFrames(file, beginBackup);
}

function idOf(hex: string | undefined): Uint8Array | undefined {
  return hex === undefined ? undefined : Uint8Array.from(Buffer.from(hex, 'hex'));
}
