// The instances of examples/rooms under simulated faults.
import { sample } from '@zkl/dev-tools/sample';
import { simulate, type Scenario } from '@zkl/testing/simulation';
import assert from 'node:assert/strict';
import type { Client } from '@zkl/client-sdk';
import { expect, test } from 'vitest';
import type { Frame, Message, Reply, Request } from '../../examples/rooms/protocol.ts';
import { fakeWebSockets, type FakeSocket } from './fake-web-sockets.ts';
import { inRepository, modules } from './load-program.ts';
import { expectFault, NAMES } from './support.ts';
import { simulateNewSeeds } from './new-seeds.ts';

const seeds = sample(10);
const options = { seeds, targetedSeeds: 20, ioTimeoutMs: 240_000 };
const timeout = 30_000 * (seeds + options.targetedSeeds);

/** The rooms, and the longest pause of each of their senders. The second room is often idle. */
const SENDERS = [
  ['1', 500],
  ['1', 500],
  ['2', 6_000],
] as const;
const ROOMS = [...new Set(SENDERS.map(([room]) => room))];
const IDLE_MS = 3_000;

const WITHOUT_TOKEN = {
  '@zkl/client-sdk/recipes/fencing': {
    fencedGet: (client: Client, path: string) => client.get(path),
    fencedSet: (client: Client, path: string, text: string) => client.set(path, text),
  },
};

/** Sends one request on a new socket. Resolves with undefined if no reply comes. */
function ask(socket: FakeSocket, body: Request): Promise<Reply | undefined> {
  const timer = setTimeout(() => socket.close(), 3_000);
  return new Promise<Reply | undefined>((resolve) => {
    socket.on('open', () => socket.send(JSON.stringify({ call: 1, body })));
    socket.on('message', (text: string) => resolve((JSON.parse(text) as Frame<Reply>).body));
    socket.on('close', () => resolve(undefined));
  }).finally(() => (clearTimeout(timer), socket.close()));
}

function scenarioWith(replaced: object): Scenario {
  return async (sim) => {
    const ws = fakeWebSockets();
    for (const [at, name] of NAMES.entries()) {
      const env = { PORT: 1 + at, SAVE_MS: 1_000, IDLE_MS };
      sim.process(name, (p) =>
        p.run(inRepository('examples/rooms/instance.ts'), {
          modules: { ...modules, ws, ...replaced },
          globals: { process: { env, on: process.on.bind(process) } },
        }),
      );
    }

    const acknowledged: (Request & { readonly position: number })[] = [];
    let stopAtMs = Infinity;
    const sending = SENDERS.map(async ([room, pauseMs], sender) => {
      for (let count = 0; sim.nowMs < stopAtMs; count++) {
        const request = { room, id: `${sender}-${count}`, text: 'hello' };
        let reply: Reply | undefined;
        while (reply === undefined || 'error' in reply) {
          assert.ok(reply?.canRetry !== false && sim.nowMs < stopAtMs + 30_000, `${request.id} is never accepted`);
          const port = 1 + Math.floor(Math.random() * NAMES.length);
          reply = await ask(new ws.WebSocket(`ws://127.0.0.1:${port}`), request);
        }
        acknowledged.push({ ...request, position: reply.position });
        sim.log(`${request.id} is acknowledged at position ${reply.position} of room ${room}`);
        await sim.sleep(pauseMs * Math.random());
      }
    });

    const client = sim.cluster.client({ logger: false });
    /** Returns how many messages the store has beyond the acknowledged ones. */
    async function checkStore(room: string): Promise<number> {
      const expected = acknowledged.filter((request) => request.room === room);
      const saved = JSON.parse((await client.get(`/rooms/${room}`)).text()) as Message[];
      for (const { id, position } of expected)
        assert.equal(saved[position - 1]?.id, id, `the acknowledged message ${id} was lost`);
      return saved.length - expected.length;
    }
    // An owner's next save would hide a loss, so a check at the end is not enough.
    const checking = ROOMS.map(async (room) => {
      for (; sim.nowMs < stopAtMs; await sim.sleep(500)) await checkStore(room).catch(expectFault);
    });
    await Promise.all([...sending, ...checking, sim.faults(40_000).then(() => (stopAtMs = sim.nowMs + 3_000))]);

    await sim.sleep(20_000); // for sessions to expire, and rooms to become idle
    for (const room of ROOMS) {
      assert.equal(await checkStore(room), 0, 'a message was saved twice');
      assert.equal((await client.exists(`/owners/key-${room}`))?.numChildren ?? 0, 0, 'an idle room has an owner');
    }
  };
}

test('examples/rooms loses no acknowledged message', { timeout }, async () => {
  const result = await simulateNewSeeds(scenarioWith({}), options);
  process.stdout.write(`${JSON.stringify(result)}\n`);
});

test('its twin without the fencing token loses one', { timeout }, async () => {
  const search = simulate(scenarioWith(WITHOUT_TOKEN), { ...options, seeds: 1, minimise: false });
  await expect(search).rejects.toThrow(/the acknowledged message \S+ was lost/);
});
