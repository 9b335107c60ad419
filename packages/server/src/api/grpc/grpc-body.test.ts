import type { ServerHttp2Stream } from 'node:http2';
import { PassThrough } from 'node:stream';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { deferred, type Deferred } from '../../base/deferred.ts';
import { PartialRequests } from '../rpc/partial-requests.ts';
import { frameOf, MessageReader } from './grpc-body.ts';

const compressed = (bytes: number): Buffer => frameOf(Buffer.alloc(bytes)).fill(1, 0, 1);

/** A reader whose decompressions the test finishes. `seen` has the size of each message. */
function open(isUnary: boolean, onMessage: (reader: MessageReader) => void = () => undefined) {
  const stream = new PassThrough();
  const partialRequests = new PartialRequests({ bytesMax: 100_000, timeoutMs: 60_000 });
  const jobs: Deferred<Uint8Array>[] = [];
  const decompress = (): Promise<Uint8Array> => jobs[jobs.push(deferred()) - 1]!.promise;
  const seen: (number | string)[] = [];
  const reader: MessageReader = new MessageReader(
    stream as unknown as ServerHttp2Stream,
    { bytesMax: 200_000, partialRequests, isUnary, decompress },
    {
      onMessage: ({ byteLength }) => {
        seen.push(byteLength);
        onMessage(reader);
      },
      onEnd: (error) => seen.push(error?.rawMessage.split(':')[0] ?? 'end'),
    },
  );
  const finish = async (job: number, bytes: number): Promise<void> => {
    jobs[job]!.resolve(Buffer.alloc(bytes));
    await nextTurn();
  };
  return { stream, partialRequests, jobs, seen, reader, finish };
}

it('keeps the order of compressed and plain messages, and of the end', async () => {
  const { stream, jobs, seen, finish, partialRequests } = open(false);
  stream.end(Buffer.concat([compressed(1), frameOf(Buffer.alloc(2)), compressed(1)]));
  await nextTurn();
  expect([seen, jobs.length, stream.isPaused()]).toEqual([[], 1, true]);
  await finish(0, 1);
  await finish(1, 3);
  expect([seen, partialRequests.size]).toEqual([[1, 2, 3, 'end'], 0]);
});

it('neither reads nor decompresses while its handler has paused it', async () => {
  const { stream, jobs, reader, finish } = open(false, (own) => own.pause());
  stream.write(Buffer.concat([compressed(1), compressed(1)]));
  await nextTurn();
  await finish(0, 1);
  expect([jobs.length, stream.isPaused()]).toEqual([1, true]);
  reader.resume();
  await nextTurn();
  expect(jobs).toHaveLength(2);
});

it('counts a message that waits for decompression as a partial request', async () => {
  const { stream, seen, finish, partialRequests } = open(false);
  stream.write(compressed(150_000));
  await nextTurn();
  await finish(0, 1);
  expect([seen, partialRequests.size]).toEqual([['THROTTLED'], 0]);
});

it('does not count a stream between its messages, which would time out', async () => {
  const { stream, seen, partialRequests } = open(false);
  stream.write(frameOf(Buffer.alloc(1)));
  await nextTurn();
  expect([seen, partialRequests.size]).toEqual([[1], 0]);
});

it('counts a unary request from its headers to its end', async () => {
  const { stream, seen, partialRequests } = open(true);
  expect(partialRequests.size).toBe(1);
  stream.write(frameOf(Buffer.alloc(50_000)));
  await nextTurn();
  expect(partialRequests.bytes).toBeGreaterThan(30_000);
  stream.end();
  await nextTurn();
  expect([seen, partialRequests.size]).toEqual([[50_000, 'end'], 0]);
});
