import { setTimeout as delay } from 'node:timers/promises';
import { Latencies } from '../latencies.ts';
import { callOf, type Call, type SdkClients } from './clients.ts';
import { summaryOf, emit, type Args } from './protocol.ts';

/** The measured part of a run. */
interface Span {
  readonly beginMs: number;
  readonly endMs: number;
}

interface Seen {
  readonly latencies: Latencies;
  errors: number;
}

/**
 * Keeps `in-flight` calls pending (a closed loop), or starts `rate` calls per second regardless of
 * the responses (an open loop). In an open loop, latency counts from when a call was due.
 */
export async function runLoad(args: Args, clients: SdkClients): Promise<void> {
  const keys = await clients.prepareKeys(args.number('keys', 1_000));
  const call = callOf(args.text('op', 'set'), clients.value);
  const warmupMs = args.number('warmup-ms', 2_000);
  const beginMs = performance.now() + warmupMs;
  const span = { beginMs, endMs: beginMs + args.number('ms', 5_000) };
  emit('ready');
  setTimeout(() => emit('start'), warmupMs);
  const rate = args.number('rate', 0);
  const seen: Seen = { latencies: new Latencies(), errors: 0 };
  if (rate > 0) await openLoop(clients, keys, call, rate, span, seen);
  else await closedLoop(clients, keys, call, args.number('in-flight', 64), span, seen);
  emit('end', { ...summaryOf(seen.latencies), errors: seen.errors, ms: span.endMs - span.beginMs });
}

async function closedLoop(
  clients: SdkClients,
  keys: readonly string[],
  call: Call,
  inFlight: number,
  span: Span,
  seen: Seen,
): Promise<void> {
  let next = 0;
  const slot = async (index: number): Promise<void> => {
    const client = clients.of(index);
    for (let fromMs = performance.now(); fromMs < span.endMs;) {
      const failed = await outcomeOf(call(client, keys[next++ % keys.length] as string));
      const nowMs = performance.now();
      if (nowMs > span.beginMs && nowMs < span.endMs) record(seen, nowMs - fromMs, failed);
      fromMs = nowMs;
    }
  };
  await Promise.all(Array.from({ length: inFlight }, (_, index) => slot(index)));
}

/** Beyond this limit, an open loop delays its calls. The delay counts as latency. */
const IN_FLIGHT_MAX = 8_192;

async function openLoop(
  clients: SdkClients,
  keys: readonly string[],
  call: Call,
  rate: number,
  span: Span,
  seen: Seen,
): Promise<void> {
  const fromMs = performance.now();
  let [number, inFlight] = [0, 0];
  const once = async (dueMs: number, index: number): Promise<void> => {
    const failed = await outcomeOf(call(clients.of(index), keys[index % keys.length] as string));
    inFlight -= 1;
    if (dueMs > span.beginMs) record(seen, performance.now() - dueMs, failed);
  };
  while (performance.now() < span.endMs) {
    const due = Math.floor(((performance.now() - fromMs) / 1_000) * rate);
    for (; number <= due && inFlight < IN_FLIGHT_MAX; number += 1) {
      inFlight += 1;
      void once(fromMs + (number / rate) * 1_000, number);
    }
    await delay(1);
  }
  while (inFlight > 0) await delay(1);
}

function record(seen: Seen, ms: number, failed: boolean): void {
  if (failed) seen.errors += 1;
  else seen.latencies.add(ms);
}

async function outcomeOf(call: Promise<unknown>): Promise<boolean> {
  try {
    await call;
    return false;
  } catch {
    return true;
  }
}
