import { PassThrough } from 'node:stream';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { MemoryLogStore } from '../../memory/memory-log-store.ts';
import { SnapshotReceiver } from './snapshot-receiver.ts';

const ZXID = { epoch: 1, counter: 5 };

function setUp() {
  const events: string[] = [];
  const record = (event: string) => () => void events.push(event);
  const [logStore, chunks, core] = [new MemoryLogStore(), new PassThrough({ objectMode: true }), { attempt: 1 }];
  const committed = { ...ZXID };
  const receiver = new SnapshotReceiver({
    logStore,
    wanted: (_, attempt) => attempt === core.attempt,
    committed: () => committed,
    holdWrites: () => nextTurn().then(record('hold')),
    resumeWrites: record('resume'),
    freeze: record('freeze'),
    onProgress: record('progress'),
    onMemberList: record('members'),
    onInstalled: record('installed'),
    onFailed: record('failed'),
  });
  chunks.write(Uint8Array.of(1));
  const receive = (attempt = 1, source = chunks) => receiver.receive(2, attempt, ZXID, source);
  return { receiver, receive, events, logStore, chunks, core, committed };
}

it('installs one expected snapshot at a time, and suspends the core only once it is complete', async () => {
  const { receiver, receive, events, logStore, chunks } = setUp();
  await expect(receive(2)).rejects.toThrow('not expecting');
  const receiving = receive();
  await expect(receive()).rejects.toThrow('not expecting');
  await nextTurn();
  receiver.check();
  expect(events.splice(0)).toEqual(['hold', 'progress']);
  for (let n = 0; n < 4; n++) chunks.write(Uint8Array.of(n));
  chunks.end();
  await receiving;
  expect(events).toEqual(['progress', 'freeze', 'installed', 'resume']);
  expect(await logStore.openSnapshot()).toMatchObject({ zxid: ZXID, sizeBytes: 5 });
});

it('refuses a snapshot that lacks committed writes, before it touches the log', async () => {
  const { receive, events, committed } = setUp();
  committed.counter++;
  await expect(receive()).rejects.toThrow('lacks writes that this server has committed');
  expect(events).toEqual([]);
});

it.each(['before its first chunk', 'while its sender is silent'])(
  'drops a snapshot that is abandoned %s',
  async (when) => {
    const { receiver, receive, events, logStore, chunks, core } = setUp();
    const receiving = receive();
    if (when.startsWith('while')) await nextTurn();
    core.attempt = 2;
    receiver.check();
    await expect(receiving).rejects.toThrow('abandoned');
    expect(events.filter((event) => event !== 'progress')).toEqual(['hold', 'resume']);
    expect(await logStore.openSnapshot()).toBeUndefined();
    chunks.write(Uint8Array.of(2));
    await receive(2, new PassThrough().end('next'));
    expect([chunks.destroyed, (await logStore.openSnapshot())?.sizeBytes]).toEqual([true, 4]);
  },
);
