import { Duplex } from 'node:stream';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { CALL_GREETING, CALL_MAGIC } from '@zkl/wire';
import { expect, it, onTestFinished } from 'vitest';
import { nodeChannels } from '../../../transport/node/node-channel.ts';
import { AttachStream } from './attach-stream.ts';
import type { Hello, SessionStreamListener } from './session-stream.ts';

const nothing = (): void => undefined;
const LISTENER: SessionStreamListener = {
  onWelcome: nothing,
  onMet: nothing,
  onLeader: nothing,
  onEvents: nothing,
  onReplies: nothing,
  onPong: nothing,
  onDrain: nothing,
  onEnd: nothing,
};

/** A channel on an in-memory socket, whose server is silent until `greet`. */
function setUp(token?: () => Promise<string>) {
  const chunks: Buffer[] = [];
  const socket = new Duplex({
    read: nothing,
    write(chunk: Buffer, _encoding, done) {
      chunks.push(chunk);
      done();
    },
  });
  const channel = nodeChannels(() => socket)({ url: 'http://127.0.0.1', messageBytesMax: 1_000, token });
  onTestFinished(() => channel.close());
  return {
    open: (hello: Hello) => new AttachStream(channel, hello, LISTENER),
    greet: () => socket.push(CALL_GREETING),
    async sent(): Promise<string> {
      await nextTurn();
      return Buffer.concat(chunks).toString('latin1', CALL_MAGIC.byteLength);
    },
  };
}

it("sends a hello without credentials before the server's greeting", async () => {
  const peer = setUp();
  peer.open({});
  expect(await peer.sent()).toContain('/Attach');
});

it("sends a session's hello only after the greeting", async () => {
  const peer = setUp();
  peer.open({ session: { sessionId: 1n, secret: Buffer.from('the secret') } });
  expect(await peer.sent()).toBe('');
  peer.greet();
  expect(await peer.sent()).toContain('the secret');
});

it('sends a hello that needs a bearer token only after the greeting and the token', async () => {
  const peer = setUp(() => Promise.resolve('the token'));
  peer.open({});
  expect(await peer.sent()).toBe('');
  // Unlike the first stream, this one finds a connection that awaits its greeting.
  peer.open({});
  expect(await peer.sent()).toBe('');
  peer.greet();
  expect(await peer.sent()).toMatch(/the token.*\/Attach.*\/Attach/s);
});
