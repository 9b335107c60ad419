/** The two events that `bench turns` and `bench compare` share. */
import { setTimeout as delay } from 'node:timers/promises';
import type { Client } from '@zkl/client-sdk';
import type { Command } from '@zkl/wire';
import pLimit from 'p-limit';
import { until } from '../../../tests/support/until.ts';
import type { CountingStream } from './counting-stream.ts';
import { untilDelivered, type Fleet } from './fleet.ts';

export const EPHEMERALS_PER_SESSION = 1_000;
/** ZooKeeper grants no less than 4 s. */
const EXPIRY_TIMEOUT_MS = 4_000;

const ADDRESS = Buffer.from('10.0.0.1:8080');
const DEFAULT_TIMEOUT_MS = 10_000;
const POLL_MS = 20;

/**
 * Connects instances that mirror `/service`. `run` registers them all at once, and resolves when
 * each has seen all, with the number of registrations that failed.
 */
export async function prepareDeploy(
  fleet: Fleet,
  client: Client,
  count: number,
): Promise<{ instances: CountingStream[]; run(): Promise<number> }> {
  await client.put('/service', '');
  const instances = await fleet.instances(count, DEFAULT_TIMEOUT_MS);
  await Promise.all(instances.map((instance) => instance.mirror('/service')));
  const register = (instance: CountingStream, index: number): Promise<unknown> =>
    instance.write([{ kind: 'create', path: `/service/${index}`, data: ADDRESS, mode: 'ephemeral' }]);
  return {
    instances,
    async run() {
      // An election may fail a registration, so the tree says which ones took effect.
      await Promise.allSettled(instances.map(register));
      const registered = (await client.exists('/service'))?.numChildren ?? 0;
      await untilDelivered(instances, registered);
      return count - registered;
    },
  };
}

/**
 * Opens sessions that own `count` ephemeral znodes in all, of which one for each session is a lock.
 * `run` ends their heartbeats, and resolves with the time from their deadline until the last lock
 * is free, in milliseconds.
 */
export async function prepareExpiry(fleet: Fleet, client: Client, count: number): Promise<{ run(): Promise<number> }> {
  await Promise.all([client.put('/held', ''), client.put('/owned', '')]);
  const instances = await fleet.instances(Math.ceil(count / EPHEMERALS_PER_SESSION), EXPIRY_TIMEOUT_MS);
  const transactionOf = (session: number): Command => {
    const pathOf = (at: number): string =>
      at === 0 ? `/held/${session}` : `/owned/${scatteredName(session * EPHEMERALS_PER_SESSION + at)}`;
    const steps = Array.from(
      { length: EPHEMERALS_PER_SESSION },
      (_, at) => ({ kind: 'create', path: pathOf(at), data: null, mode: 'ephemeral' }) as const,
    );
    return { kind: 'transaction', compares: [], then: steps, else: [] };
  };
  await pLimit(2).map(instances, (instance, session) => instance.write([transactionOf(session)]));
  const held = async (): Promise<number | undefined> => (await client.exists('/held'))?.numChildren;
  return {
    async run() {
      if ((await held()) !== instances.length) throw new Error('a session expired before the measurement');
      fleet.fallSilent();
      const deadlineMs = performance.now() + EXPIRY_TIMEOUT_MS;
      await until('the expiry', async () => (await delay(POLL_MS).then(held)) === 0);
      return performance.now() - deadlineMs;
    },
  };
}

/** Distinct names that are not in the order of their indexes, which would be the best case. */
export function scatteredName(index: number): string {
  return `item-${(Math.imul(index, 2_654_435_761) >>> 0).toString(16).padStart(8, '0')}`;
}
