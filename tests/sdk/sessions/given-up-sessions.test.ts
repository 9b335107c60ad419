import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import {
  createClient,
  leaderTerms,
  Lock,
  PersistentEphemeral,
  runOnce,
  schedule,
  withLock,
  withPartitions,
  type Client,
  type Session,
} from '@zkl/client-sdk';
import { TcpProxy } from '@zkl/dev-tools/tcp-proxy';
import { afterAll, expect, it, onTestFinished, vi } from 'vitest';
import { SteadyClock } from '../../../packages/client-sdk/src/client/session/sleep-aware-clock.ts';
import { Leaderships } from '../../../packages/nestjs/src/leaderships.ts';
import { Cleanup } from '../../support/cleanup.ts';
import { startServer } from '../../support/cluster.ts';
import { eventually, NEVER_MS, until } from '../../support/until.ts';
import { startProgram } from '../start-program.ts';

const cleanup = new Cleanup();
afterAll(() => cleanup[Symbol.asyncDispose]());
const { server } = await startServer(cleanup, { timing: { maxSessionTimeoutMs: NEVER_MS } });
const address = `127.0.0.1:${server.address.port}`;
const observer = cleanup.use(createClient({ endpoints: [address] }));

/** A client whose sessions the server keeps for longer than any test. */
function openClient() {
  const link = { isDown: false, refused: 0, sockets: [] as Socket[] };
  const client = createClient({
    endpoints: [address],
    logger: false,
    timeoutMs: NEVER_MS,
    attemptTimeoutMs: NEVER_MS,
    sessionTimeoutMs: NEVER_MS,
    connect: ({ host, port }) => {
      if (link.isDown) throw new Error(`Connection ${++link.refused} was refused`);
      link.sockets.push(connect(port, host));
      return link.sockets.at(-1)!;
    },
  });
  onTestFinished(() => client.close());
  const opened = vi.spyOn(client, 'session');
  /** Expires the sessions on the client only, which is the state after an outage. */
  const giveUp = (): void => {
    const clock = vi.spyOn(SteadyClock.prototype, 'nowMs').mockReturnValue(Infinity);
    const states = opened.mock.settledResults.map(({ value }) => (value as Session).state);
    clock.mockRestore();
    expect(new Set(states)).toEqual(new Set(['expired']));
  };
  return { client, link, giveUp };
}

async function isLocked(path: string): Promise<boolean> {
  return ((await observer.exists(path))?.numChildren ?? 0) > 0;
}

/** Resolves once the lock is held. Its function returns when it is aborted. */
function hold(client: Pick<Client, 'session'>, path: string): Promise<void> {
  return new Promise((resolve) => {
    withLock(client, path, async ({ signal }) => {
      resolve();
      await once(signal, 'abort');
    }).catch(() => undefined);
  });
}

/** Waits for a session that is given up later, so that a wrong close would have arrived by then. */
async function untilAnotherIsClosed(): Promise<void> {
  const { client, giveUp } = openClient();
  await hold(client, '/another');
  giveUp();
  await until(async () => !(await isLocked('/another')));
}

type Fn = (held: { readonly signal: AbortSignal }) => Promise<void>;
const RECIPES: Record<string, (client: Client, fn: Fn) => Promise<unknown>> = {
  withLock: (client, fn) => withLock(client, '/lock', fn),
  runOnce: (client, fn) => runOnce(client, 'once', 1, fn, { keepMs: 86_400_000 }),
  schedule: (client, fn) => schedule(client, 'job', { cron: '* * * * * *' }, fn).ready,
  withPartitions: (client, fn) => withPartitions(client, '/partitions', 1, fn),
  WhileLeading: (client, fn) => new Leaderships(client).join('method', (signal) => fn({ signal })),
  leaderTerms: async (client, fn) => {
    for await (const term of leaderTerms(client, '/leader')) await fn(term);
  },
};

it.for(Object.entries(RECIPES))(
  '%s hands over when the function of a given-up session has ended',
  { tags: 'slow' },
  async ([, run]) => {
    const { client, giveUp } = openClient();
    const finish = Promise.withResolvers<void>();
    let runs = 0;
    const fn: Fn = async ({ signal }) => {
      runs += 1;
      await finish.promise;
      signal.throwIfAborted();
    };
    run(client, fn).catch(() => undefined);
    await until(() => runs === 1);
    giveUp();
    run(openClient().client, fn).catch(() => undefined);
    await untilAnotherIsClosed();
    expect(runs).toBe(1);
    finish.resolve();
    await until(() => runs > 1);
  },
);

const OUTLIVING_RECIPES: typeof RECIPES = {
  withPartitions: (client, fn) => withPartitions(client, '/background', 1, fn),
  WhileLeading: (client, fn) => new Leaderships(client).join('background', (signal) => fn({ signal })),
};

it.for(Object.entries(OUTLIVING_RECIPES))('%s keeps the session of a function that returned early', async ([, run]) => {
  const { client, giveUp } = openClient();
  const fn = vi.fn<Fn>(() => Promise.resolve());
  run(client, fn).catch(() => undefined);
  await until(() => fn.mock.calls.length === 1);
  const session = vi.mocked(client).session.mock.settledResults[0]!.value as Session;
  await session.create(`/session-${session.id}`, '', { mode: 'ephemeral' });
  giveUp();
  await untilAnotherIsClosed();
  expect(await observer.exists(`/session-${session.id}`)).toBeDefined();
  expect(fn).toHaveBeenCalledOnce();
});

it('a handle that was not released keeps its session, but no other', async () => {
  const { client, giveUp } = openClient();
  const session = await client.session();
  const handle = await new Lock(session, '/handle').acquire();
  await hold({ session: () => Promise.resolve(session) }, '/same-session');
  await hold(client, '/other-session');
  giveUp();
  await until(async () => !(await isLocked('/other-session')));
  await untilAnotherIsClosed();
  expect(await isLocked('/handle')).toBe(true);
  await handle.release();
  await until(async () => !(await isLocked('/handle')));
});

it("the application's own session is left to expire", async () => {
  const { client, giveUp } = openClient();
  const session = await client.session();
  await session.create('/own', '', { mode: 'ephemeral' });
  giveUp();
  await session.close();
  await untilAnotherIsClosed();
  expect(await observer.exists('/own')).toBeDefined();
});

it('a persistent ephemeral znode remains while its next session is opening', async () => {
  const { client, giveUp } = openClient();
  const opening = Promise.withResolvers<void>();
  let sessions = 0;
  const session: Client['session'] = async (options) => {
    if (++sessions > 1) await opening.promise;
    return client.session(options);
  };
  await new PersistentEphemeral({ session }, '/member').ready;
  giveUp();
  await untilAnotherIsClosed();
  expect(await observer.exists('/member')).toBeDefined();
  opening.resolve();
});

it("the close does not overtake the client's earlier writes", async () => {
  const { client, link, giveUp } = openClient();
  await hold(client, '/writer');
  await client.exists('/');
  link.sockets[1]!.cork();
  const writing = client.create('/written');
  giveUp();
  await untilAnotherIsClosed();
  expect(await isLocked('/writer')).toBe(true);
  link.sockets[1]!.uncork();
  await writing;
  await until(async () => !(await isLocked('/writer')));
});

it('the close is retried through an outage, although the client makes no further call', async () => {
  const { client, link, giveUp } = openClient();
  await hold(client, '/retried');
  link.isDown = true;
  for (const socket of link.sockets) socket.destroy();
  giveUp();
  await until(() => link.refused > 4);
  link.isDown = false;
  await until(async () => !(await isLocked('/retried')));
});

it('a pending close lets the process exit', { tags: 'slow' }, async () => {
  await using proxy = await TcpProxy.start(address);
  await using holder = await startProgram('lost-lock.ts', [proxy.address]);
  await holder.line('held');
  proxy.freeze();
  expect(await eventually('the exit', holder.line('exit'))).toMatchObject({ code: 'LOCK_LOST' });
});
