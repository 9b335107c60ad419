/** The rules about a holder's signal, and about what finished work leaves behind. */
import { AsyncResource, createHook } from 'node:async_hooks';
import { getEventListeners } from 'node:events';
import { inspect } from 'node:util';
import { runOnce, withLock, type Client, type Session } from '@zkl/client-sdk';
import { Inspector } from '@zkl/client-sdk/inspect';
import { expect, vi } from 'vitest';
import { eventually, PATIENCE_MS, until } from '../../support/until.ts';
import { type Fixture } from './fixture.ts';
import { heldPaths, nothing, outcomeOf, type Check } from './rules.ts';

export const SIGNAL_RULES = ['copiedArgument', 'loggedArgument', 'innerWork'] as const;
type SignalCells = Readonly<Record<(typeof SIGNAL_RULES)[number], Check | string>>;

/** For each rule: its check, or the reason why the recipe has nothing that it could apply to. */
export interface WorkRow extends SignalCells {
  /** The exported functions and classes that the row tests. */
  readonly covers: readonly unknown[];
  /** Needs the global function `gc`, and a server of its own. */
  readonly remains: Check;
}

export type Argument = AbortSignal | { readonly signal: AbortSignal };
/** Uses a recipe to call `fn` once, with what the recipe hands to the application. */
export type Hold = (client: Client, name: string, fn: (argument: Argument) => Promise<void>) => Promise<unknown>;

const NO_SIGNAL = 'hands out no signal';
export const WITHOUT_SIGNAL: SignalCells = {
  copiedArgument: NO_SIGNAL,
  loggedArgument: NO_SIGNAL,
  innerWork: NO_SIGNAL,
};

export const signalOf = (argument: Argument): AbortSignal =>
  argument instanceof AbortSignal ? argument : argument.signal;
/** Reads a signal without the client noticing. */
const peek = (signal: AbortSignal): boolean => Reflect.get(AbortSignal.prototype, 'aborted', signal);
const USES = [
  (signal: AbortSignal): unknown => signal.aborted,
  (signal: AbortSignal): unknown => signal.addEventListener('abort', () => undefined),
];

/** Resolves with what `fn` resolves with, whatever the recipe makes of it. */
async function within<T>(hold: Hold, client: Client, name: string, fn: (argument: Argument) => Promise<T>): Promise<T> {
  const result = Promise.withResolvers<T>();
  const running = outcomeOf(hold(client, name, (argument) => fn(argument).then(result.resolve, result.reject)));
  return await eventually('the function', result.promise).finally(() => running);
}

/** Prepares to abort a holder's signal, before the inner job takes a lock of its own. */
export type Stop = (client: Client) => Promise<() => unknown>;
export const byClosing: Stop = (client) => Promise.resolve(() => client.close());
export const byLoss: Stop = async (client) => {
  const paths = await heldPaths(client);
  return () => Promise.all(paths.map((path) => client.delete(path)));
};

/** @param stops - A handle has no function, so the loss of its lock interrupts none. */
export function handsOutSignal(hold: Hold, stops: readonly Stop[] = [byClosing, byLoss]): SignalCells {
  return {
    async copiedArgument(fixture) {
      const client = fixture.client({ drainTimeoutMs: 1 });
      await within(hold, client, 'a', async (argument) => {
        const copy = { ...argument, id: 1 };
        expect(copy).toHaveProperty('signal', expect.any(AbortSignal));
        void client.close();
        await until(() => signalOf(copy).aborted);
      });
    },
    async loggedArgument(fixture) {
      const client = fixture.client({ drainTimeoutMs: 1 });
      const job = (argument: Argument) => async () => {
        JSON.stringify({ argument }, (_, value: unknown) => (typeof value === 'bigint' ? String(value) : value));
        inspect(argument, { getters: true });
        void client.close();
        await fixture.logged('still_running');
      };
      const result = await within(hold, client, 'a', (argument) =>
        runOnce(client, 'inner', 1, job(argument), { keepMs: 86_400_000 }),
      );
      expect(result).toMatchObject({ ran: true });
    },
    async innerWork(fixture) {
      const trials = stops.flatMap((stop) => USES.map((use) => ({ stop, use })));
      for (const [at, { stop, use }] of trials.entries()) {
        await fixture.client().create(`/${at}`);
        const [client, observer] = [0, 1].map(() => fixture.client({ drainTimeoutMs: 1 }, `/${at}`)) as [
          Client,
          Client,
        ];
        const hasStarted = await within(hold, client, 'a', async (argument) => {
          const [signal, abort] = [signalOf(argument), await stop(client)];
          const job = vi.fn(async () => {
            use(signal);
            void abort();
            await until(() => peek(signal));
          });
          await outcomeOf(runOnce(client, 'inner', 1, job, { keepMs: 86_400_000 }));
          return job.mock.calls.length > 0;
        });
        expect(hasStarted).toBe(true);
        expect(
          await runOnce(observer, 'inner', 1, nothing, { keepMs: 86_400_000 }),
          `${stop.name}, ${String(use)}`,
        ).toMatchObject({
          ran: true,
        });
      }
    },
  };
}

const ROUNDS = 200;
/** A leak keeps at least one object of every round. The last round may keep several. */
const OBJECTS_MAX = ROUNDS / 2;

/** What all rounds share. */
export interface Scene {
  readonly fixture: Fixture;
  readonly client: Client;
  readonly session: Session;
  /** The application's signal, which is never aborted. */
  readonly signal: AbortSignal;
}

/** One use of a recipe. The next round starts in the context in which `inside` is called. */
export type Round = (name: string, inside: (argument?: Argument) => Promise<void>) => Promise<unknown>;

/** Collects weak references to the promises, timers, contexts and signals that are created. */
function trackObjects(fixture: Fixture): () => string[] {
  const objects: [string, WeakRef<object>][] = [];
  const track = (kind: string, object: object): void => void objects.push([kind, new WeakRef(object)]);
  const hook = createHook({ init: (_id, kind, _trigger, resource) => track(kind, resource) }).enable();
  vi.stubGlobal(
    'AbortController',
    class extends AbortController {
      constructor() {
        super();
        track('AbortSignal', this.signal);
      }
    },
  );
  const stop = (): void => void (hook.disable(), vi.unstubAllGlobals());
  fixture.add(stop);
  return () => {
    stop();
    gc!();
    return objects.flatMap(([kind, reference]) => (reference.deref() === undefined ? [] : kind));
  };
}

/** @param records - The znodes that are the purpose of the recipe, and are meant to stay. */
export function leavesNothing(prepare: (scene: Scene) => Round | Promise<Round>, records?: RegExp): Check {
  return async (fixture) => {
    const client = fixture.client();
    const { signal } = new AbortController();
    // A running function keeps the tracking of async contexts switched on.
    const [started, finished] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
    fixture.add(finished.resolve);
    void withLock(client, '/other', () => (started.resolve(), finished.promise));
    await started.promise;
    const round = await prepare({ fixture, client, session: await client.session(), signal });
    await using mirror = await fixture.client().mirror('/');
    const onServer = async () => {
      const { watches, sessions } = (await new Inspector(client).overview()).members[0]!.status!;
      return { watches, sessions };
    };

    let context = new AsyncResource('Round');
    const play = (name: string, holdMs: number): Promise<unknown> =>
      context.runInAsyncScope(round, undefined, name, async (argument?: Argument) => {
        context = new AsyncResource('Round');
        if (argument !== undefined) signalOf(argument).addEventListener('abort', () => undefined);
        if (holdMs > 0) await new Promise((resolve) => setTimeout(resolve, holdMs));
      });
    // A holder watches its znode only after a while.
    await play('first', 40);
    const [before, listeners] = [await onServer(), getEventListeners(signal, 'abort').length];
    const survivors = trackObjects(fixture);
    for (let at = 0; at < ROUNDS; at += 1) await play(`round${at}`, at % 20 === 0 ? 40 : 0);

    const growth = async () => {
      const { watches, sessions } = await onServer();
      const paths = [...mirror.nodes()].map(({ path }) => path);
      return {
        // A recipe that runs until it is stopped may have been between two of its watches before.
        watches: Math.max(0, watches - before.watches - 2),
        sessions: Math.max(0, sessions - before.sessions),
        znodes: paths.filter((path) => /round\d/.test(path) && records?.test(path) !== true).slice(0, 3),
        listeners: getEventListeners(signal, 'abort').length - listeners,
      };
    };
    survivors();
    const patience = { timeout: PATIENCE_MS / 4, interval: 200 };
    await expect.poll(growth, patience).toEqual({ watches: 0, sessions: 0, znodes: [], listeners: 0 });
    const excess = () => {
      const kinds = survivors();
      const countOf = (kind: string) => `${kinds.filter((each) => each === kind).length} ${kind}`;
      return kinds.length <= OBJECTS_MAX ? [] : [...new Set(kinds)].map(countOf);
    };
    await expect.poll(excess, patience).toEqual([]);
  };
}
