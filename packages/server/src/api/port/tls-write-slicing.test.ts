import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import type { ServerHttp2Stream } from 'node:http2';
import { Writable } from 'node:stream';
import { expect, it, vi } from 'vitest';
import { SHARE_BYTES_MIN, SLICE_BYTES, sliceSocket, sliceStream } from './tls-write-slicing.ts';

/** Records the writes that reach it, and completes one only when the test says so. */
class Output extends Writable {
  readonly writes: Buffer[] = [];
  readonly session: object | undefined;
  #done: ((error?: Error) => void) | undefined;

  constructor(session?: object) {
    super({ decodeStrings: false });
    this.session = session;
    this.on('error', () => undefined);
  }

  get sizes() {
    return this.writes.map(({ length }) => length);
  }

  override _write(chunk: string, encoding: BufferEncoding, done: () => void) {
    Output.prototype._writev.call(this, [{ chunk, encoding }], done);
  }

  override _writev(entries: { chunk: string; encoding: BufferEncoding }[], done: () => void) {
    this.writes.push(Buffer.concat(entries.map(({ chunk, encoding }) => Buffer.from(chunk, encoding))));
    this.#done = done;
  }

  complete(error?: Error) {
    const done = this.#done;
    this.#done = undefined;
    done?.(error);
  }

  completeAll() {
    while (this.#done !== undefined) this.complete();
  }
}

function socket() {
  const output = new Output();
  sliceSocket(output);
  return output;
}

function stream(session: { encrypted: boolean }) {
  const output = new Output(session);
  sliceStream(output as unknown as ServerHttp2Stream);
  return output;
}

it('sends buffers and text whole and in order, in full slices, before it ends', async () => {
  const output = socket();
  const chunks = ['€'.repeat(SLICE_BYTES / 2), randomBytes(SLICE_BYTES), '', 'a', randomBytes(3 * SLICE_BYTES + 1)];
  for (const chunk of chunks) output.write(chunk);
  output.end('é', 'latin1').completeAll();
  await once(output, 'finish');
  const expected = Buffer.concat([...chunks.map((chunk) => Buffer.from(chunk)), Buffer.from([0xe9])]);
  expect(Buffer.concat(output.writes).equals(expected)).toBe(true);
  expect(output.sizes).toEqual([1, 0.5, 1, 1, 1, 1].map((share) => share * SLICE_BYTES).concat(3));
});

it('still joins small messages', () => {
  const output = socket();
  output.cork();
  for (let count = 0; count < 5_000; count++) output.write(Buffer.alloc(10));
  output.uncork();
  output.completeAll();
  expect(output.sizes).toEqual([SLICE_BYTES, 50_000 - SLICE_BYTES]);
});

it('counts a write as queued until its last slice is sent', () => {
  const [output, onDrain] = [socket(), vi.fn()];
  expect(output.on('drain', onDrain).write(Buffer.alloc(3 * SLICE_BYTES))).toBe(false);
  for (let slices = 1; slices <= 3; slices++) {
    expect([output.writes.length, output.writableLength, onDrain.mock.calls]).toEqual([slices, 3 * SLICE_BYTES, []]);
    output.complete();
  }
  expect([output.writableLength, onDrain.mock.calls.length]).toEqual([0, 1]);
});

it.each([
  ['fails', (output: Output) => output.complete(new Error('EPIPE')), 'EPIPE'],
  ['is destroyed', (output: Output) => output.destroy().complete(), 'the connection was closed during a write'],
])('stops, and fails the write, if the socket %s between two slices', (_, interrupt, message) => {
  const [output, done] = [socket(), vi.fn()];
  output.write(Buffer.alloc(3 * SLICE_BYTES), done);
  interrupt(output);
  expect(output.sizes).toEqual([SLICE_BYTES]);
  expect(done.mock.calls).toEqual([[new Error(message)]]);
});

it('shares a slice among the streams of a connection while they write', () => {
  const session = { encrypted: true };
  const [first, ...others] = Array.from({ length: 20 }, () => stream(session));
  for (const output of [first!, ...others]) output.write(Buffer.alloc(4 * SLICE_BYTES));
  first!.complete();
  for (const output of others.slice(0, 10)) output.completeAll();
  for (const output of others.slice(10)) output.destroy().complete();
  first!.complete();
  expect(first!.sizes).toEqual([SLICE_BYTES, SHARE_BYTES_MIN, SLICE_BYTES]);
});

it('leaves a stream without TLS alone', () => {
  const output = stream({ encrypted: false });
  output.write(Buffer.alloc(4 * SLICE_BYTES));
  expect(output.sizes).toEqual([4 * SLICE_BYTES]);
});
