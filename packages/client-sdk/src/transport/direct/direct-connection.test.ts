import { SessionService } from '@zkl/protocol';
import { encodeSelect, FRAME_MESSAGE } from '@zkl/wire';
import { Duplex } from 'node:stream';
import { expect, it, vi } from 'vitest';
import { Call } from '../connection/call.ts';
import { DirectConnection } from './direct-connection.ts';

const nothing = (): void => undefined;

it('tells a writer that waits for room when there is some, whatever else was sent meanwhile', async () => {
  let onWritten: (() => void)[] = [];
  const socket = new Duplex({
    read: nothing,
    write: (_chunk, _encoding, done) => void onWritten.push(done),
  });
  const owner = {
    onConnected: nothing,
    onReady: nothing,
    onGoing: nothing,
    onAlive: nothing,
    onTransfer: nothing,
    onClosed: nothing,
  };
  const connection = new DirectConnection(socket, 1_000, owner);
  connection.open();
  let drained = 0;
  const listener = { onMessage: nothing, onDrain: () => (drained += 1), onEnd: nothing };
  const stream = new Call(SessionService.method.attach, listener);
  connection.start(stream);
  const large = new Uint8Array(600_000);
  expect(stream.send(large)).toBe(true);
  expect(stream.send(large)).toBe(false);
  const writeOne = async (): Promise<void> => {
    const written = onWritten;
    onWritten = [];
    for (const done of written) done();
    await new Promise((resolve) => setImmediate(resolve));
  };
  // The first of the large ones is gone, and there is less than the bound: a sign of life is sent.
  while (socket.writableLength > 1_048_576) await writeOne();
  expect(socket.writableLength).toBeGreaterThan(0);
  stream.send(new Uint8Array(1));
  while (socket.writableLength > 0) await writeOne();
  expect(drained).toBe(1);
  socket.destroy();
});

it('changes to another call and sends its message by one write', () => {
  const socket = new Duplex({ read: nothing, write: (_chunk, _encoding, done) => done() });
  const owner = {
    onConnected: nothing,
    onReady: nothing,
    onGoing: nothing,
    onAlive: nothing,
    onTransfer: nothing,
    onClosed: nothing,
  };
  const connection = new DirectConnection(socket, 1_000, owner);
  const listener = { onMessage: nothing, onDrain: nothing, onEnd: nothing };
  const calls = [1, 2].map(() => new Call(SessionService.method.attach, listener));
  for (const call of calls) connection.start(call);
  const write = vi.spyOn(socket, 'write');
  calls[0]!.send(Uint8Array.of(7));
  expect(write.mock.calls).toEqual([[Buffer.from([...encodeSelect(1), FRAME_MESSAGE, 0, 0, 0, 1, 7])]]);
  socket.destroy();
});
