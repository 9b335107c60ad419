import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import type { ServiceView } from '@zkl/client-sdk';
import type { Address } from '../src/directory.ts';

/** Longer than an instance waits for a lock. */
const ATTEMPT_TIMEOUT_MS = 4_000;
/** Longer than the 10 s for which a killed instance keeps its locks. */
const RETRY_FOR_MS = 30_000;

export interface Call {
  readonly method: string;
  readonly path: string;
  readonly body?: unknown;
  /** The idempotency key. Default: a new one. */
  readonly key?: string | undefined;
}

export interface Result {
  readonly status: number;
  readonly body: unknown;
}

/**
 * Sends a request to one instance after another, until one gives a final
 * response. A failed attempt may have taken effect, so all have the same key.
 */
export async function callService(
  service: ServiceView<Address>,
  { method, path, body, key = randomUUID() }: Call,
  send: (url: URL, request: RequestInit) => Promise<Response> = fetch,
): Promise<Result> {
  const headers = new Headers({ 'idempotency-key': key });
  if (body !== undefined) headers.set('content-type', 'application/json');
  const tried = new Set<string>();

  async function attempt(): Promise<Result> {
    const url = new URL(pickUntried(service, tried));
    url.pathname = path;
    const response = await send(url, {
      method,
      headers,
      body: JSON.stringify(body),
      // eslint-disable-next-line no-restricted-properties -- fetch retains it.
      signal: AbortSignal.timeout(ATTEMPT_TIMEOUT_MS),
    });
    const result = { status: response.status, body: await response.json() };
    if (result.status === 409 || result.status >= 500) {
      throw new Error(`${url.origin} responded with ${result.status}`);
    }
    return result;
  }

  const deadlineMs = performance.now() + RETRY_FOR_MS;
  for (let delayMs = 50; ; delayMs = Math.min(2 * delayMs, 2_000)) {
    try {
      return await attempt();
    } catch (cause) {
      if (performance.now() > deadlineMs) {
        throw new Error(
          'No instance completed the request, but it may have taken effect. ' +
            `Repeat it with the Idempotency-Key ${key}.`,
          { cause },
        );
      }
    }
    await sleep(delayMs * Math.random());
  }
}

/** Concurrent calls share pickNext(), so it could repeat a dead instance. */
function pickUntried(
  service: ServiceView<Address>,
  tried: Set<string>,
): string {
  const urls = service.instances().map((instance) => instance.value.url);
  if (urls.every((url) => tried.has(url))) tried.clear();
  const untried = urls.filter((url) => !tried.has(url));
  const picked = untried[Math.floor(Math.random() * untried.length)];
  if (picked === undefined) throw new Error('No instance is listed.');
  tried.add(picked);
  return picked;
}
