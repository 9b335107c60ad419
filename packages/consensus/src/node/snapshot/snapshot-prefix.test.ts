import { describe, expect, it } from 'vitest';
import type { LoggedMemberList } from '../../core/member-list.ts';
import { pattern, sampleMemberList } from '../../testing/log-samples.ts';
import { encodeSnapshotPrefix, observePrefix, splitSnapshot } from './snapshot-prefix.ts';

const zxid = { epoch: 2, counter: 9 };
const logged = { zxid: { epoch: 2, counter: 4 }, list: sampleMemberList(3) };
const PREFIX = [...encodeSnapshotPrefix(logged)];
const STATE = [...pattern(50, 1)];

/** A snapshot whose chunks all share one buffer, like those of a file. */
function readerOf(bytes: readonly number[], chunkBytes: number) {
  const stream = { isEnded: false };
  async function* chunks(): AsyncIterable<Uint8Array> {
    const buffer = Buffer.alloc(chunkBytes);
    try {
      for (let at = 0; at < bytes.length; at += chunkBytes) {
        const part = bytes.slice(at, at + chunkBytes);
        buffer.set(part);
        yield await Promise.resolve(buffer.subarray(0, part.length));
      }
    } finally {
      await new Promise(setImmediate);
      stream.isEnded = true;
    }
  }
  return { zxid, sizeBytes: bytes.length, chunks: chunks(), close: () => Promise.resolve(), stream };
}

async function bytesOf(chunks: AsyncIterable<Uint8Array>): Promise<number[]> {
  const bytes: number[] = [];
  for await (const chunk of chunks) bytes.push(...chunk);
  return bytes;
}

describe.each([1, 7, 20, PREFIX.length, 1_000])('a snapshot in chunks of %i bytes', (chunkBytes) => {
  it('a snapshot stream is split into its member list and its state', async () => {
    const { memberList, sizeBytes, chunks } = await splitSnapshot(readerOf([...PREFIX, ...STATE], chunkBytes));
    expect([memberList, sizeBytes, await bytesOf(chunks)]).toEqual([logged, STATE.length, STATE]);
  });

  it('is returned whole if it has no member list, even if it starts like the magic bytes', async () => {
    for (const state of [[], STATE, PREFIX.slice(0, 15), [...PREFIX.slice(0, 15), ...STATE]]) {
      const { memberList, chunks } = await splitSnapshot(readerOf(state, chunkBytes));
      expect([memberList, await bytesOf(chunks)]).toEqual([undefined, state]);
    }
  });

  it("observePrefix passes a snapshot's bytes on unchanged", async () => {
    const seen: (LoggedMemberList | undefined)[] = [];
    const { chunks } = readerOf([...PREFIX, ...STATE], chunkBytes);
    expect(await bytesOf(observePrefix(zxid, chunks, (list) => seen.push(list)))).toEqual([...PREFIX, ...STATE]);
    expect(seen).toEqual([logged]);
  });
});

it.each([
  [/truncated/, PREFIX.slice(0, 18)],
  [/truncated/, PREFIX.slice(0, -1)],
  [/truncated/, PREFIX.with(16, PREFIX[16]! + 1)],
  [/too long/, [...PREFIX.with(19, 1), ...STATE]],
  [/newer than its snapshot/, [...encodeSnapshotPrefix({ ...logged, zxid: { epoch: 2, counter: 10 } }), ...STATE]],
])('splitSnapshot rejects a member list prefix that is %s, and ends the stream', async (message, bytes) => {
  const reader = readerOf(bytes, 10);
  await expect(splitSnapshot(reader)).rejects.toThrow(message);
  expect(reader.stream.isEnded).toBe(true);
});

it('a snapshot may end with the block of its member list, and be left unfinished', async () => {
  const reader = { ...readerOf([...PREFIX, ...STATE], 10), zxid: logged.zxid };
  const { memberList, chunks } = await splitSnapshot(reader);
  for await (const _ of chunks) break;
  expect([memberList, reader.stream.isEnded]).toEqual([logged, true]);
});

it('observePrefix ends the stream if the member list is refused', async () => {
  const { chunks, stream } = readerOf([...PREFIX, ...STATE], 10);
  const refuse = (): never => {
    throw new Error('unsupported');
  };
  await expect(bytesOf(observePrefix(zxid, chunks, refuse))).rejects.toThrow('unsupported');
  expect(stream.isEnded).toBe(true);
});
