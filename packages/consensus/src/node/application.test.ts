// What an application other than the zkl server may do to a node, including its mistakes.
import { buffer, text } from 'node:stream/consumers';
import { afterEach, describe, expect, it, vi } from 'vitest';
import type { Block } from '../core/block.ts';
import { ZXID_ZERO } from '../core/zxid.ts';
import { LoopbackNetwork, MemoryLogStore } from '../memory/index.ts';
import { linesOf, TextList, textListWith, type Overrides } from '../testing/sample-state-machine.ts';
import { ConsensusNode } from './consensus-node.ts';
import type { NodeOptions } from './options.ts';
import type { PeerTransport } from './ports.ts';
import { systemClock } from './system-clock.ts';

type Node = ConsensusNode<number>;
type Options = Partial<NodeOptions<number>>;

const created: Node[] = [];
const fatal: Error[] = [];
afterEach(async () => {
  await Promise.all(created.splice(0).map((node) => node.stop({ graceful: false })));
  expect(fatal.splice(0)).toEqual([]);
});

function create(options: Options = {}): Node {
  const node = new ConsensusNode({
    id: 1,
    voters: [1],
    logStore: new MemoryLogStore(),
    transport: new LoopbackNetwork().transport(1),
    stateMachine: new TextList(),
    clock: systemClock,
    random: Math.random,
    onFatal: (error) => fatal.push(error),
    ...options,
  });
  created.push(node);
  return node;
}

async function start(options: Options = {}): Promise<Node> {
  const node = create(options);
  await node.start();
  await node.waitForLeader();
  return node;
}

async function startThree(wrap = (transport: PeerTransport) => transport) {
  const network = new LoopbackNetwork();
  const voters = [1, 2, 3];
  const lists = voters.map(() => new TextList());
  const nodes = await Promise.all(
    voters.map((id) => start({ id, voters, transport: wrap(network.transport(id)), stateMachine: lists[id - 1]! })),
  );
  const id = await nodes[0]!.waitForLeader();
  const dropMessages = (): void => void vi.spyOn(network, 'peer').mockReturnValue(undefined);
  return { lists, leader: nodes[id - 1]!, follower: nodes[id % 3]!, dropMessages };
}

async function savedState(node: Node): Promise<string | undefined> {
  const reader = await node.copySource.openSnapshot();
  return reader && text(reader.chunks).finally(() => reader.close());
}

describe('propose', () => {
  it('fails only the call whose arguments are wrong', async () => {
    const { leader, lists } = await startThree();
    for (const operation of ['text', undefined, [1], new ArrayBuffer(1), Uint16Array.of(300)] as never[]) {
      expect(() => leader.propose(operation, () => undefined)).toThrow('must be a Uint8Array');
      await expect(leader.propose(operation)).rejects.toThrow('must be a Uint8Array');
    }
    expect(() => leader.propose(Buffer.from('x'), {} as never)).toThrow('must be a function');
    expect(() => leader.readBarrier(undefined as never)).toThrow('must be a function');
    expect(() => leader.whenApplied({ epoch: 1, counter: 1 }, undefined as never)).toThrow('must be a function');
    expect(() => leader.onStatus(undefined as never)).toThrow('must be a function');
    expect(await leader.propose(Buffer.from('a'))).toBe(1);
    await expect.poll(() => lists.map(({ items }) => items)).toEqual([['a'], ['a'], ['a']]);
  });

  it('finishes pending writes while a refused one is retried without a pause', async () => {
    const node = await start({ limits: { pendingWritesMax: 1 } });
    const first = node.propose(Buffer.from('a'));
    let second: number | undefined;
    for (let attempt = 0; attempt < 1_000 && second === undefined; attempt++) {
      second = await node.propose(Buffer.from('b')).catch(() => undefined);
    }
    expect([await first, second]).toEqual([1, 2]);
  });

  it('rejects with the outcome of a write that was not acknowledged', { tags: 'slow' }, async () => {
    const { leader, follower, dropMessages } = await startThree();
    await expect(follower.propose(Buffer.from('a'))).rejects.toMatchObject({ code: 'notLeader', outcome: 'refused' });
    dropMessages();
    const write = leader.propose(Buffer.from('b'));
    await expect(write).rejects.toMatchObject({ code: 'interrupted', outcome: 'unknown' });
  });
});

describe('waitForLeader', () => {
  it('may be called before the start', async () => {
    const node = create();
    expect(await Promise.all([node.waitForLeader(), node.start()])).toEqual([1, undefined]);
  });

  it.each([true, false])('ends at an abort and at a stop (started: %s)', async (isStarted) => {
    const node = create({ voters: [1, 2, 3] });
    if (isStarted) await node.start();
    const abort = new AbortController();
    const aborted = node.waitForLeader({ signal: abort.signal });
    abort.abort(new Error('enough'));
    await expect(aborted).rejects.toThrow('enough');
    await expect(node.waitForLeader({ signal: abort.signal })).rejects.toThrow('enough');
    await Promise.all([expect(node.waitForLeader()).rejects.toThrow('has stopped'), node.stop({ graceful: false })]);
    await expect(node.waitForLeader()).rejects.toThrow('has stopped');
  });

  it('ends when the start fails', async () => {
    const node = create({ beforeVoting: () => Promise.reject(new Error('no start')) });
    await Promise.all([node.waitForLeader(), node.start()].map((call) => expect(call).rejects.toThrow('no start')));
  });
});

describe('bytes stay valid', () => {
  it('when the caller of propose reuses its buffer', async () => {
    const stateMachine = new TextList();
    const node = await start({ stateMachine });
    const bytes = Buffer.alloc(1);
    await Promise.all(['a', 'b'].map((item) => node.propose(bytes.fill(item))));
    expect(stateMachine.items).toEqual(['a', 'b']);
  });

  it('when apply or a backup overwrites a payload', async () => {
    const node = await start({
      stateMachine: textListWith({ apply: ({ payload }: Block) => [payload.fill(0).length] }),
    });
    await node.propose(Uint8Array.of(7));
    const read = async () => (await node.copySource.read(ZXID_ZERO, node.status.applied, 1_000))!.at(-1)!.payload;
    (await read()).fill(0);
    expect([...(await read())]).toEqual([1, 0, 0, 0, 7]);
  });

  it('when a transport overwrites what it has sent and delivered', async () => {
    const { leader, lists } = await startThree((inner) => ({
      start: (events) =>
        inner.start({
          ...events,
          onMessage: (from, message) => {
            events.onMessage(from, message);
            if (message.kind === 'append') for (const { payload } of message.blocks) payload.fill(0);
          },
        }),
      send: inner.send.bind(inner),
      sendSnapshot: inner.sendSnapshot.bind(inner),
      stop: inner.stop.bind(inner),
    }));
    await leader.propose(Buffer.from('a'));
    await expect.poll(() => lists.map(({ items }) => items)).toEqual([['a'], ['a'], ['a']]);
  });

  it('when snapshot and the log store reuse a buffer, and restore collects its chunks', async () => {
    const bytes = Buffer.alloc(1);
    function* reusing(): IterableIterator<Uint8Array> {
      for (const letter of 'abc') yield bytes.fill(letter);
    }
    const node = await start({ stateMachine: textListWith({ snapshot: reusing }) });
    await node.propose(bytes);
    await node.copySource.takeSnapshot(() => undefined);
    expect(await savedState(node)).toBe('abc');

    const logStore = new MemoryLogStore();
    const chunks = (async function* () {
      yield* reusing();
    })();
    const reader = { zxid: node.status.applied, sizeBytes: 3, chunks, close: () => Promise.resolve() };
    vi.spyOn(logStore, 'openSnapshot').mockResolvedValue({ ...reader, [Symbol.asyncDispose]: reader.close });
    const restore = vi.fn(buffer);
    await create({ voters: [1, 2, 3], logStore, stateMachine: textListWith({ restore }) }).start();
    expect(restore).toHaveResolvedWith(Buffer.from('abc'));
  });
});

describe('a mistake in the state machine', () => {
  it('is named by the constructor if it can be', () => {
    const createWith = (overrides: Overrides) => () => create({ stateMachine: textListWith(overrides) });
    expect(createWith({ apply: undefined })).toThrow('apply must be a function');
  });

  it.each([false, true])('is one warning if apply is async, with reuseBuffers %s', async (reuseBuffers) => {
    using warn = vi.spyOn(process, 'emitWarning').mockReturnValue();
    const stateMachine = textListWith({
      async apply(block: Block) {
        return TextList.prototype.apply.call(this, block);
      },
    });
    const node = await start({ stateMachine, reuseBuffers });
    await node.propose(Buffer.from('a'));
    await node.propose(Buffer.from('b'));
    await node.copySource.takeSnapshot(() => undefined);
    expect(await savedState(node)).toBe('a\nb\n');
    expect(warn.mock.calls).toEqual([[expect.stringContaining('after an await'), { code: 'ZKL_ASYNC_APPLY' }]]);
  });

  it('stops the node if apply rejects, also after the warning', async () => {
    using warn = vi.spyOn(process, 'emitWarning').mockReturnValue();
    const cause = new Error('no such account');
    const apply = vi.fn(() => Promise.resolve([1]));
    const node = await start({ stateMachine: textListWith({ apply }) });
    await node.propose(Buffer.from('a'));
    expect(warn).toHaveBeenCalledOnce();
    apply.mockRejectedValue(cause);
    await node.propose(Buffer.from('b'));
    await expect(node.waitForLeader()).rejects.toThrow('apply() rejected');
    expect(fatal.pop()?.cause).toBe(cause);
  });

  it('abandons a snapshot that began before apply rejected', async () => {
    using _warn = vi.spyOn(process, 'emitWarning').mockReturnValue();
    let fail: (error: Error) => void;
    const apply = () => new Promise((_, reject) => void (fail = reject));
    const node = await start({ stateMachine: textListWith({ apply, items: ['partly applied'] }) });
    await node.propose(Buffer.from('a'));
    await node.copySource.takeSnapshot(() => fail(new Error('no such account')));
    expect(fatal.pop()?.message).toContain('no such account');
    expect(await savedState(node)).toBeUndefined();
  });

  it('stops the node before it acknowledges a write for which apply returns nothing', async () => {
    const message = 'one result for each write';
    const node = await start({ stateMachine: textListWith({ apply: () => undefined }) });
    await expect(node.propose(Buffer.from('a'))).rejects.toMatchObject({ outcome: 'unknown' });
    expect(fatal.pop()?.message).toContain(message);
    await expect(node.waitForLeader()).rejects.toThrow(message);
  });

  it.each([
    ['must be a Uint8Array', () => ['text'].values()],
    ['synchronous iterator', async () => linesOf([])],
    [
      'synchronous iterator',
      async function* () {
        yield* linesOf(['a']);
      },
    ],
  ])('stops the node before it saves a snapshot: %s', async (message, snapshot) => {
    const node = await start({ stateMachine: textListWith({ snapshot }) });
    await node.propose(Buffer.from('a'));
    await node.copySource.takeSnapshot(() => undefined);
    expect(fatal.pop()?.message).toContain(message);
    expect(await savedState(node)).toBeUndefined();
  });

  it.each<[string, Overrides]>([
    [
      'a generator',
      {
        *snapshot() {
          yield* linesOf(this.items);
        },
      },
    ],
    [
      'an iterator over the live state',
      {
        snapshot() {
          return linesOf(this.items);
        },
      },
    ],
  ])('keeps later writes out of the snapshot of %s', async (_, overrides) => {
    const logStore = new MemoryLogStore();
    const node = await start({ logStore, stateMachine: textListWith(overrides) });
    await node.propose(Buffer.from('a'));
    const save = logStore.saveSnapshot.bind(logStore);
    logStore.saveSnapshot = async (zxid, chunks) => {
      await node.propose(Buffer.from('later'));
      await save(zxid, chunks);
    };
    await node.copySource.takeSnapshot(() => undefined);
    expect(await savedState(node)).toBe('a\n');
  });
});
