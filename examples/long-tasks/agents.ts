import {
  cancelLock,
  isZklError,
  liveValue,
  schedule,
  scheduleEach,
  withLock,
  withPermit,
  type Client,
  type Held,
} from '@zkl/client-sdk';
import { z } from 'zod';
import type { Message, Store } from './store.ts';

export type Model = (key: string, signal: AbortSignal) => Promise<void>;

export interface Agents {
  /** Stores a message, and answers it instead of any earlier one. */
  send(message: Message): Promise<void>;
  stop(conversation: string): Promise<void>;
}

const lockOf = (conversation: string): string => `/runs/${conversation}`;

/** Starts one instance of the service. It ends when the client is closed. */
export async function startAgents(
  client: Client,
  store: Store,
  model: Model,
): Promise<Agents> {
  const stopped = await liveValue(client, '/config/stopped', {
    schema: z.boolean(),
    default: false,
  });
  let killSwitch = new AbortController();
  stopped.onChange((isStopped) => {
    if (!isStopped) return;
    killSwitch.abort(new Error('the kill switch is on'));
    killSwitch = new AbortController();
  });

  async function callModel(
    customer: string,
    key: string,
    runSignal: AbortSignal,
  ): Promise<void> {
    if (stopped.value) throw new Error('the kill switch is on');
    const signal = AbortSignal.any([runSignal, killSwitch.signal]);
    const call = () => model(key, signal);
    const limited = () =>
      withPermit(client, '/limits/model', { default: 20 }, call, { signal });
    const path = `/limits/customers/${customer}`;
    await withPermit(client, path, { default: 3 }, limited, { signal });
  }

  async function run(conversation: string, held: Held): Promise<void> {
    let task = await store.begin(conversation, held.token);
    while (task) {
      await callModel(task.customer, task.key, held.signal);
      task = await store.completeStep(conversation, task.key, held.token);
    }
  }

  function start(conversation: string, isNew: boolean): void {
    const options = { preempt: isNew, ifAvailable: !isNew };
    const path = lockOf(conversation);
    withLock(client, path, (held) => run(conversation, held), options).catch(
      (error: unknown) => {
        if (isZklError(error, 'CANCELLED')) return;
        console.error(`${conversation} is unfinished: ${String(error)}`);
      },
    );
  }

  schedule(client, 'resume', { cron: '*/10 * * * * *' }, async () => {
    if (stopped.value) return;
    for (const id of await store.unfinished()) start(id, false);
  });

  const nightly = scheduleEach(client, 'nightly', {}, (job) => {
    const key = `nightly/${job.name}/${job.scheduledAt.toISOString()}`;
    return callModel(job.name, key, job.signal);
  });
  const loadCustomers = async () => nightly.set(await store.customers());
  await loadCustomers();
  setInterval(() => void loadCustomers().catch(console.error), 60_000).unref();

  return {
    async send(message) {
      await store.add(message);
      start(message.conversation, true);
    },
    async stop(conversation) {
      await store.stop(conversation);
      await cancelLock(client, lockOf(conversation));
    },
  };
}
