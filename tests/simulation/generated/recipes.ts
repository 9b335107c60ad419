/** Runs a function under each kind of recipe. */
import { setTimeout as sleep } from 'node:timers/promises';
import type * as client from '@zkl/client-sdk';
import type { Lock } from '@zkl/client-sdk/recipes/lock';
import type { Redlock } from '@zkl/redlock';
import type { Kind } from './program.ts';

export type Sdk = typeof client & { readonly Lock: typeof Lock; readonly Redlock: typeof Redlock };

export type Body = (held: { readonly signal?: AbortSignal }) => Promise<void>;
type Run = (sdk: Sdk, client: client.Client, name: string, body: Body) => Promise<unknown>;

/** These return a handle, so a closing client knows of no function to wait for. */
export const HANDLES: readonly Kind[] = ['Lock', 'lease'];
/** These run until they are stopped, so a shutdown may end them before their function starts. */
export const LOOPS: readonly Kind[] = ['term', 'partition', 'schedule'];
export const JOBS: readonly Kind[] = ['runOnce', 'schedule'];

export const RUN: Readonly<Record<Kind, Run>> = {
  withLock: (sdk, client, name, body) => sdk.withLock(client, `/${name}`, body),
  runOnce: (sdk, client, name, body) => sdk.runOnce(client, name, 1, body, { keepMs: 86_400_000 }),
  onlyOne: (sdk, client, name, body) => sdk.onlyOne(client, name, { quietMs: 600_000 }, () => body({}))(),
  redlock: (sdk, client, name, body) =>
    new sdk.Redlock(client, { retryCount: -1 }).using([name], 60_000, (signal) => body({ signal })),
  async schedule(sdk, client, name, body) {
    let result: Promise<void> | undefined;
    let isOver = false;
    await using _ = sdk.schedule(client, name, { cron: '* * * * * *' }, (run) =>
      result === undefined ? (result = body(run).finally(() => (isOver = true))) : Promise.reject(new Error('again')),
    );
    while (!isOver && (result !== undefined || client.state !== 'closed')) await sleep(100);
    return await result;
  },
  async term(sdk, client, name, body) {
    for await (const term of sdk.leaderTerms(client, `/${name}`)) return await body(term);
  },
  async partition(sdk, client, name, body) {
    const stop = new AbortController();
    let result: Promise<void> | undefined;
    const handler: Body = async (held) => {
      await (result ??= body(held)).catch(() => undefined);
      setTimeout(() => stop.abort(), 1);
    };
    await sdk.withPartitions(client, `/${name}`, 1, handler, { signal: stop.signal });
    return result;
  },
  async Lock(sdk, client, name, body) {
    await using session = await client.session();
    await using held = await new sdk.Lock(session, `/${name}`).acquire();
    await body(held);
  },
  async lease(sdk, client, name, body) {
    const result = await sdk.acquireLease(client, `/${name}`, { ttlMs: 60_000, waitMs: Infinity });
    if (result.acquired) await body({}).finally(() => sdk.releaseLease(client, result.lease).catch(() => undefined));
  },
};
