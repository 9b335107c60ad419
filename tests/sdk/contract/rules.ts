/** The rules that all recipes follow, and their checks for each kind of recipe. */
import { ZklError, type Client, type Session } from '@zkl/client-sdk';
import { expect, vi } from 'vitest';
import { eventually, until } from '../../support/until.ts';
import { type Fixture } from './fixture.ts';

export const RULES = [
  'shutdown',
  'lateShutdown',
  'closeInside',
  'callbacks',
  'failures',
  'sessionTimeout',
  'idle',
] as const;

export type Check = (fixture: Fixture) => Promise<unknown>;
/** For each rule: its check, or the reason why the recipe has nothing that it could apply to. */
export type Row = Readonly<Record<(typeof RULES)[number], Check | string>>;

/** Uses a recipe to run `fn` once, and settles when the recipe has finished. */
export type Run = (client: Client, fn: (signal?: AbortSignal) => Promise<void>) => Promise<unknown>;
type Use = (client: Client) => Promise<unknown>;

export const NO_SESSION = 'opens no session';
const NO_FUNCTION = 'runs no function that a shutdown could wait for';
export const nothing = (): Promise<void> => Promise.resolve();
export const outcomeOf = (promise: Promise<unknown>): Promise<unknown> =>
  promise.then(
    () => 'resolved',
    (error: unknown) => error,
  );

/** Starts a function that ignores its signal, and writes `/written` after `finish` is called. */
export async function startBlocked(fixture: Fixture, run: Run, client: Client) {
  const [started, finished] = [Promise.withResolvers<AbortSignal | undefined>(), Promise.withResolvers<void>()];
  fixture.add(finished.resolve);
  const outcome = outcomeOf(
    run(client, async (signal) => {
      started.resolve(signal);
      await finished.promise;
      await client.put('/written', 'x');
    }),
  );
  return { signal: await eventually('the function', started.promise), finish: finished.resolve, outcome };
}

/** The locks, leases and claims in the test's subtree. */
export async function heldPaths(observer: Client | Session): Promise<string[]> {
  await using mirror = await observer.mirror('/');
  const paths = [...mirror.nodes()].map(({ path }) => path);
  return paths.filter((path) => /(lock|write|permit)-\d+$|redlock\/|claims\//.test(path));
}

export function usesClientTimeout(use: Use): Check {
  return async (fixture) => {
    const client = fixture.client({ sessionTimeoutMs: 77_000 });
    const open = vi.spyOn(client, 'session');
    await use(client);
    expect(open.mock.settledResults.map(({ value }) => (value as Session).timeoutMs)).toEqual([77_000]);
  };
}

interface FunctionTerms {
  /** The number of locks that the recipe holds while the function runs. */
  readonly locks?: number;
  readonly passesSignal?: boolean;
  /** The outcome of a call whose function returns during a shutdown. */
  readonly whenStopped?: unknown;
}

/** The outcome of a `withLock` call whose function has taken a signal that a shutdown aborted. */
export const INTERRUPTED: unknown = expect.objectContaining({
  code: 'LOCK_LOST',
  cause: expect.objectContaining({ code: 'CLIENT_CLOSED' }) as unknown,
});

/** A recipe that runs a function. */
export function runsFunction(run: Run, terms: FunctionTerms = {}): Row {
  const { locks = 1, passesSignal = locks > 0, whenStopped = 'resolved' } = terms;
  const shutdown =
    (isLate: boolean): Check =>
    async (fixture) => {
      const [client, observer] = [fixture.client(isLate ? { drainTimeoutMs: 1 } : {}), fixture.client()];
      const { signal, finish, outcome } = await startBlocked(fixture, run, client);
      const [onClosed, late] = [vi.fn(), vi.fn(nothing)];
      const closing = client.close().then(onClosed);
      expect(signal?.aborted).toBe(passesSignal || undefined);
      if (isLate) await closing;
      await outcomeOf(run(client, late));
      await client.exists('/');
      expect(await heldPaths(observer)).toHaveLength(locks);
      expect([onClosed.mock.calls.length, late.mock.calls.length]).toEqual([Number(isLate), 0]);
      finish();
      expect(await outcome).toEqual(whenStopped);
      await closing;
      expect(await observer.exists('/written')).toBeDefined();
      await until(async () => (await heldPaths(observer)).length === 0);
      await expect(client.exists('/')).rejects.toMatchObject({ code: 'CLIENT_CLOSED' });
      expect(fixture.lines.map(({ event }) => event)).not.toContain('lock_lost');
    };
  return {
    shutdown: shutdown(false),
    lateShutdown: shutdown(true),
    async closeInside(fixture) {
      const [client, observer] = [fixture.client(), fixture.client()];
      let held: string[] | undefined;
      const running = run(client, async () => {
        await client.exists('/');
        await eventually('close', client.close());
        held = await heldPaths(observer);
      });
      expect(await outcomeOf(running)).toEqual(whenStopped);
      expect(held).toHaveLength(locks);
      await until(async () => (await heldPaths(observer)).length === 0);
    },
    async callbacks(fixture) {
      const client = fixture.client();
      await fixture.context.run('another request', () => client.exists('/'));
      const fail = (): never => {
        throw new Error(`failed in ${fixture.context.getStore()}`);
      };
      await expect(fixture.context.run('its context', () => run(client, fail))).rejects.toThrow(
        'failed in its context',
      );
      await until(async () => (await heldPaths(client)).length === 0);
    },
    async failures(fixture) {
      const client = fixture.client({ drainTimeoutMs: 1 });
      await startBlocked(fixture, run, client);
      await client.close();
      expect((await fixture.logged('still_running')).message).toContain('drainTimeoutMs');
    },
    sessionTimeout: usesClientTimeout((client) => run(client, nothing)),
    idle: (fixture) => fixture.expectIdle((client) => run(client, nothing)),
  };
}

/** A recipe that only makes calls, which its caller awaits. */
export function makesCalls(use: Use): Row {
  return {
    async shutdown(fixture) {
      const client = fixture.client();
      await use(client);
      await client.close();
      await expect(use(client)).rejects.toThrow(/closed/);
    },
    lateShutdown: NO_FUNCTION,
    closeInside: NO_FUNCTION,
    callbacks: 'takes no callback',
    async failures(fixture) {
      // Every write fails below a missing chroot, and the caller must learn of it.
      await expect(use(fixture.client({ chroot: '/missing' }))).rejects.toThrow(/NO_NODE|exist/);
    },
    sessionTimeout: NO_SESSION,
    idle: (fixture) => fixture.expectIdle(use),
  };
}

type Acquire = (session: Session) => Promise<{ readonly signal: AbortSignal; release(): Promise<void> }>;

/** A recipe that returns a handle. `enclose` runs a function that acquires it. */
export function returnsHandle(acquire: Acquire, enclose: Run): Row {
  const use: Use = async (client) => {
    await using session = await client.session();
    await (await acquire(session)).release();
  };
  return {
    ...makesCalls(use),
    async shutdown(fixture) {
      const [client, observer] = [fixture.client(), fixture.client()];
      const held = await acquire(await client.session());
      // A queue frees its takers' lock in the background, after it has handed out the item.
      await until(async () => (await heldPaths(observer)).every((path) => !path.includes('/takers/')));
      const [onClosed, paths] = [vi.fn(), await heldPaths(observer)];
      const closing = client.close().then(onClosed);
      expect(held.signal.aborted).toBe(true);
      await client.put('/saved', '');
      expect([await heldPaths(observer), onClosed.mock.calls]).toEqual([paths, []]);
      await held.release();
      await closing;
      await until(async () => (await heldPaths(observer)).length === 0);
    },
    async lateShutdown(fixture) {
      const [client, observer] = [fixture.client({ drainTimeoutMs: 1 }), fixture.client()];
      const held = await acquire(await client.session());
      await client.close();
      expect((await fixture.logged('still_running')).message).toContain('is still held');
      await client.put('/saved', '');
      expect(await heldPaths(observer)).not.toEqual([]);
      await held.release();
      await until(async () => (await heldPaths(observer)).length === 0);
      await expect(client.exists('/')).rejects.toMatchObject({ code: 'CLIENT_CLOSED' });
    },
    async closeInside(fixture) {
      const [client, observer] = [fixture.client(), fixture.client()];
      await enclose(client, async () => {
        const held = await acquire(await client.session());
        await eventually('close', client.close());
        expect(await heldPaths(observer)).not.toEqual([]);
        await held.release();
      });
      await client.close();
    },
    async callbacks(fixture) {
      const session = await fixture.client().session();
      const { signal } = await acquire(session);
      session.onState(() => JSON.stringify(session.id));
      await session.close();
      expect(signal.aborted).toBe(true);
      await fixture.logged('callback_failed');
    },
    async failures(fixture) {
      const session = await fixture.client().session();
      const held = await acquire(session);
      const refusal = new ZklError({ code: 'NO_AUTH', message: 'refused', outcome: 'rejected' });
      vi.spyOn(session, 'transaction').mockImplementationOnce(() => {
        throw refusal;
      });
      await outcomeOf(held.release());
      expect((await fixture.logged('recipe_failed')).err).toBe(refusal);
    },
    sessionTimeout: usesClientTimeout(use),
  };
}

interface View extends AsyncDisposable {
  readonly isCurrent: boolean;
  onChange(callback: () => unknown): () => void;
}

/** A recipe that follows znodes, and must notice a number that is written to `path`. */
export function followsZnodes(open: (client: Client) => Promise<View>, path: string): Omit<Row, 'failures'> {
  return {
    async shutdown(fixture) {
      const client = fixture.client();
      const view = await open(client);
      await client.close();
      expect(view.isCurrent).toBe(false);
      expect(fixture.lines.filter(({ event }) => !event.startsWith('connection'))).toEqual([]);
    },
    lateShutdown: NO_FUNCTION,
    async closeInside(fixture) {
      const [client, closed] = [fixture.client(), Promise.withResolvers<void>()];
      (await open(client)).onChange(() => client.close().then(closed.resolve));
      await fixture.client().put(path, '1');
      await eventually('close', closed.promise);
    },
    async callbacks(fixture) {
      const client = fixture.client();
      await client.put(path, '1');
      const view = await open(client);
      const contexts: unknown[] = [];
      view.onChange(() => JSON.stringify(1n));
      view.onChange(() => Promise.reject(new Error('rejected')));
      fixture.context.run('own', () => view.onChange(() => contexts.push(fixture.context.getStore())));
      for (const value of ['2', '3']) await client.put(path, value);
      await until(() => fixture.lines.filter(({ event }) => event === 'callback_failed').length === 4);
      expect(contexts).toEqual(['own', 'own']);
    },
    sessionTimeout: NO_SESSION,
    idle: (fixture) =>
      fixture.expectIdle(async (client, isHolding) => {
        await using _ = await open(client);
        expect(isHolding()).toBe(true);
      }),
  };
}

/** Checks that `cause` leads to a log line about `path`. */
export function reports(event: string, path: string, cause: (client: Client) => unknown): Check {
  return async (fixture) => {
    await cause(fixture.client());
    expect((await fixture.logged(event)).path).toBe(path);
  };
}
