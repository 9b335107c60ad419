import {
  isZklError,
  type Calls,
  type ChangeEvent,
  type Watch,
  type WatchOptions,
  type WatchStep,
} from '@zkl/client-sdk';
import type { WorldClient } from '../client.ts';
import type { WatchRecord } from '../checker-records.ts';

/** A watch buffer of this size never fills, because no run writes that much. */
const WATCH_BYTES_ENOUGH = 1 << 20;

/**
 * Opens one watch after another, each from the present or from where the last one stopped. The last
 * watch stays open until the client's process ends.
 */
export async function watchActor(client: WorldClient, calls: Calls, stream: string): Promise<void> {
  const { random } = client;
  const path = random.pick(['/', '/', '/k1', '/q', '/e', '/k1b']);
  const scope = random.pick(['subtree', 'subtree', 'children', 'node'] as const);
  const types = random.pick([[], [], ['deleted'], ['created', 'set']] as const);
  let from: bigint | undefined;
  for (let round = 1; ; round++) {
    const isLast = round > 3 || client.stopping.signal.aborted;
    const withSnapshot = random.chance(0.2);
    const options: WatchOptions = {
      scope,
      types,
      from: withSnapshot ? undefined : from,
      data: random.chance(0.7),
      stat: random.chance(0.7),
      previousData: random.chance(0.7),
      snapshot: withSnapshot,
      bufferMax: random.pick([2, 10_000, 10_000]),
    };
    const spec = { client, path, scope, types, withSnapshot };
    // A watch whose buffer is full delivers its events late, possibly after responses that reflect
    // them. It is therefore exempt from the check that events come first.
    const waits = client.context.settings.bounds.client.watchBytesMax < WATCH_BYTES_ENOUGH;
    const record = newRecord(spec, waits || options.bufferMax === 2 ? `${stream}, slow` : stream);
    // A second watch with the same options, which the SDK merges with the first on the stream.
    const listening = new AbortController();
    const beside = newRecord(spec, waits ? `${stream}, slow` : stream);
    const listener = { ...options, bufferMax: 10_000, signal: listening.signal };
    client.background(`${beside.name}, beside ${record.name}`, () => listen(client, calls, beside, listener));
    try {
      from = await follow(client, calls, record, options, isLast);
      if (isLast) return;
    } catch (error) {
      if (!endsWatches(client, record, error)) throw error;
      if (hasEndedSession(error)) return;
    } finally {
      record.isOver = true;
      listening.abort();
    }
  }
}

function newRecord(
  spec: Pick<WatchRecord, 'path' | 'scope' | 'types' | 'withSnapshot'> & { readonly client: WorldClient },
  stream: string,
): WatchRecord {
  const { client } = spec;
  const name = `watch ${client.nextNumber('watches')}`;
  const record: WatchRecord = { ...spec, name, stream, deliveredZxid: undefined, isOver: false };
  client.watches.push(record);
  client.context.onWatch(record);
  return record;
}

/** Whether the error is a legitimate reason for a watch to end. */
function endsWatches(client: WorldClient, { name }: WatchRecord, error: unknown): boolean {
  if (!isZklError(error)) return false;
  if (hasEndedSession(error)) return true;
  client.log(`${name} ends: ${error.message}`);
  // After a retryable error, such as a timeout, the actor opens a new watch.
  return error.retryable;
}

function hasEndedSession(error: unknown): boolean {
  return isZklError(error) && ['SESSION_EXPIRED', 'SESSION_MOVED', 'CLIENT_CLOSED'].includes(error.code);
}

/** Consumes a watch with `forEach` until the signal is aborted. */
async function listen(
  client: WorldClient,
  calls: Calls,
  record: WatchRecord,
  options: WatchOptions & { readonly signal: AbortSignal },
): Promise<void> {
  let events: ChangeEvent[] = [];
  try {
    const watch = await begin(client, calls, record, options);
    await watch.forEach((event) => {
      // Events that arrive after the watch was cancelled are ignored.
      if (record.isOver || options.signal.aborted) return;
      if (event.type === 'reset') return onStep(client, record, { kind: 'reset', zxid: event.zxid, reset: event });
      events.push(event);
      // Wait for all events of the write before they are reported as one batch.
      if (watch.zxid !== event.zxid) return;
      onStep(client, record, { kind: 'events', zxid: event.zxid, events });
      events = [];
    });
  } catch (error) {
    const isEnded = options.signal.aborted && isZklError(error) && error.code === 'ABORTED';
    if (!isEnded && !endsWatches(client, record, error)) throw error;
  } finally {
    record.isOver = true;
  }
}

/** Consumes a watch with `steps`, and reports each step. Resolves to the zxid that it reached. */
async function follow(
  client: WorldClient,
  calls: Calls,
  record: WatchRecord,
  options: WatchOptions,
  isLast: boolean,
): Promise<bigint> {
  const { random } = client;
  const steps = random.between(1, 60);
  const watch = await begin(client, calls, record, options);
  let count = 0;
  for await (const step of watch.steps()) {
    onStep(client, record, step);
    if (options.bufferMax === 2 && random.chance(0.3)) await client.sleep(random.below(200));
    if (!isLast && ++count >= steps) break;
  }
  return watch.zxid;
}

/** Opens a watch, and waits until it is established, unless it starts with a snapshot. */
async function begin(client: WorldClient, calls: Calls, record: WatchRecord, options: WatchOptions): Promise<Watch> {
  const { context } = client;
  const watch = calls.watch(record.path, options);
  if (record.withSnapshot) context.history.onWatch(record, 0, client.now);
  else {
    const at = await watch.ready();
    record.deliveredZxid = Number(options.from ?? at);
    context.history.onWatch(record, record.deliveredZxid, client.now);
    client.log(
      `${record.name} (${record.scope} ${record.path}) stands at 0x${at.toString(16)}, from 0x${record.deliveredZxid.toString(16)}`,
    );
  }
  return watch;
}

function onStep(client: WorldClient, record: WatchRecord, step: WatchStep): void {
  const { context } = client;
  if (context.trace.isPrinted) {
    const description =
      step.kind === 'events' ? step.events.map(({ type, path }) => `${type} ${path}`).join(', ') : step.kind;
    client.log(`${record.name}: ${description} at 0x${step.zxid.toString(16)}`);
  }
  context.trace.add(10, client.party, Number(step.zxid));
  context.count(`watch ${step.kind}`);
  context.onStep(record, step);
  context.history.onStep(record, step, client.now);
  record.deliveredZxid = Number(step.zxid);
}
