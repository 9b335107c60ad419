import { context, SpanKind, SpanStatusCode, trace } from '@opentelemetry/api';
import { AsyncLocalStorageContextManager } from '@opentelemetry/context-async-hooks';
import { createClient, schedule, Schedules, type TelemetryOptions } from '@zkl/client-sdk';
import { Lock } from '@zkl/client-sdk/recipes/lock';
import { withLock } from '@zkl/client-sdk/recipes/with-lock';
import { createClient as createWebClient } from '@zkl/client-sdk/web/telemetry';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { Cleanup } from '../support/cleanup.ts';
import { startCluster, startServer } from '../support/cluster.ts';
import { until } from '../support/until.ts';
import { METHODS, recordedTelemetry, throwingAt } from './support.ts';

// Registers the context manager, through which a tracer finds the active span.
context.setGlobalContextManager(new AsyncLocalStorageContextManager());

const cleanup = new Cleanup();
let endpoints: string[];
let started: Awaited<ReturnType<typeof startServer>>;
beforeAll(async () => {
  started = await startServer(cleanup);
  endpoints = [started.baseUrl];
});
afterAll(() => cleanup[Symbol.asyncDispose]());

function observed(more: TelemetryOptions = {}, create: typeof createWebClient = createClient) {
  const recorded = recordedTelemetry();
  const client = create({ endpoints, attemptTimeoutMs: 60_000, telemetry: { ...recorded.telemetry, ...more } });
  cleanup.add(() => client.close());
  return {
    ...recorded,
    client,
    codes: (name: string) => recorded.spans(name).map(({ attributes }) => attributes['zkl.code']),
    /** Runs `work` in a new span, and resolves to the names of that span's children. */
    childrenOf: (work: () => Promise<unknown>) =>
      recorded.telemetry.tracer.startActiveSpan('work', async (span) => {
        await work();
        const children = recorded.spans().filter((one) => one.parentSpanContext?.spanId === span.spanContext().spanId);
        return children.map(({ name }) => name);
      }),
  };
}

describe.each([
  ['Node.js', createClient],
  ['browsers', createWebClient],
])('calls of the client for %s', (name, create) => {
  it('client calls have spans and metrics that contain no paths or data', async () => {
    const { client, spans, total, text } = observed({}, create);
    const { zxid } = await client.create(`/private-${name}`, 'private');
    await expect(client.get('/private')).rejects.toThrow('/private');
    await withLock(client, '/private-lock', () => undefined);
    expect(spans()[0]).toMatchObject({
      name: 'zkl create',
      kind: SpanKind.CLIENT,
      status: { code: SpanStatusCode.UNSET },
    });
    expect(spans()[0]?.attributes).toEqual({
      'db.system.name': 'zkl',
      'db.operation.name': 'create',
      'zkl.code': 'OK',
      'zkl.attempts': 1,
      'zkl.server.id': 1,
      'zkl.zxid': `0x${zxid.toString(16)}`,
    });
    expect(spans('zkl get')).toMatchObject([
      { status: { code: SpanStatusCode.ERROR }, attributes: { 'error.type': 'NO_NODE', 'zkl.outcome': 'rejected' } },
    ]);
    expect(await total('zkl.client.operation.duration', { 'db.operation.name': 'get', 'zkl.code': 'NO_NODE' })).toBe(1);
    expect(await total('zkl.client.leaderless.time')).toBe(0);
    expect(await text()).not.toContain('private');
  });

  it("each call's span is a child of its own caller's span, even if the calls are batched", async () => {
    const { client, childrenOf } = observed({}, create);
    const children = await Promise.all([
      childrenOf(() => client.get('/').then(() => client.cluster.status())),
      childrenOf(() => client.exists('/').then(() => client.register.write('x'))),
    ]);
    expect(children).toEqual([
      ['zkl get', 'zkl status'],
      ['zkl exists', 'zkl registerWrite'],
    ]);
  });
});

describe('the telemetry of a client', () => {
  it('telemetry records paths only on request and only on spans, and does not trace the polling for `client.state`', async () => {
    const { client, spans, metrics } = observed({ paths: true });
    await until('the state', () => client.state === 'connected');
    await client.exists('/shown');
    expect(spans().map(({ attributes }) => attributes['zkl.path'])).toEqual(['/shown']);
    expect(JSON.stringify(await metrics())).not.toContain('shown');
  });

  it('the spans of aborted calls, and of calls on a closed client, are ended', async () => {
    const { client, codes } = observed();
    await Promise.allSettled([client.get('/', { signal: AbortSignal.abort() }), client.get('/'), client.close()]);
    expect(codes('zkl get')).toEqual(['ABORTED', 'CLIENT_CLOSED']);
  });

  it('shouldTrace filters spans, but not metrics', async () => {
    const { client, spans, total, childrenOf } = observed({ shouldTrace: () => trace.getActiveSpan() !== undefined });
    await client.exists('/');
    await childrenOf(() => client.get('/'));
    expect(spans().map(({ name }) => name)).toEqual(['zkl get']);
    expect(await total('zkl.client.operation.duration')).toBe(2);
  });

  it('each attempt of a scheduled job is a span around its calls', async () => {
    const { client, spans } = observed();
    await schedule(client, 'traced', { cron: '0 0 29 2 *', retryDelayMs: 0 }, ({ attempt }) =>
      client.get(attempt === 1 ? '/missing' : '/'),
    ).ready;
    await new Schedules(client).runNow('traced');
    await until(() => spans('zkl job').length === 2);
    expect(spans('zkl job')).toMatchObject([
      { status: { code: SpanStatusCode.ERROR }, attributes: { 'zkl.job.name': 'traced', 'zkl.job.attempt': 1 } },
      { status: { code: SpanStatusCode.UNSET }, attributes: { 'zkl.job.attempt': 2 } },
    ]);
    const parents = spans('zkl get').map((span) => span.parentSpanContext?.spanId);
    expect(parents).toEqual(spans('zkl job').map((span) => span.spanContext().spanId));
  });

  it('each lock waiter and holder has its spans in its own trace', async () => {
    const { client, childrenOf, total } = observed();
    const work = () => childrenOf(() => withLock(client, '/turns', () => client.get('/')));
    for (const names of await Promise.all([work(), work(), work()])) {
      expect(names.filter((name) => /lock|get/.test(name))).toEqual(['zkl lock wait', 'zkl get', 'zkl lock hold']);
    }
    expect(await total('zkl.client.lock.wait.duration')).toBe(3);
    expect(await total('zkl.client.lock.hold.duration', { 'zkl.code': 'OK' })).toBe(3);
  });

  it('the span of a holder has its fencing token', async () => {
    const { client, spans } = observed();
    const token = await withLock(client, '/fenced', (held) => held.token);
    expect(spans('zkl lock hold')[0]?.attributes['zkl.lock.token']).toBe(String(token));
  });

  it('lock spans distinguish a lost lock, a released lock and a wait that timed out', async () => {
    const { client, codes } = observed();
    const [one, other] = await Promise.all([client.session(), client.session()]);
    await new Lock(one, '/ends').acquire();
    await expect(new Lock(other, '/ends').acquire({ timeoutMs: 10 })).rejects.toThrow();
    expect(codes('lock hold')).toEqual([]);
    await started.server.expireSession(one.id);
    await until('the loss', () => codes('lock hold').length === 1);
    await new Lock(other, '/ends').acquire();
    await other.close();
    expect(codes('lock wait')).toEqual(['OK', 'TIMEOUT', 'OK']);
    expect(codes('lock hold')).toEqual(['LOCK_LOST', 'OK']);
  });

  it('the client counts retries, and counts the time without a leader once for all calls', async () => {
    const cluster = await startCluster(cleanup, 3);
    const leader = await cluster.leader();
    const { telemetry, spans, total } = recordedTelemetry();
    await using client = createClient({ endpoints: Object.values(cluster.members), timeoutMs: 60_000, telemetry });
    await until('a stream to the leader', async () => {
      await client.register.write('x');
      return spans().at(-1)?.attributes['zkl.server.id'] === leader.status().serverId;
    });
    const startedMs = performance.now();
    const writes = Array.from({ length: 50 }, (_, at) => client.create(`/${at}`));
    await Promise.all([leader.stop({ graceful: false }), ...writes]);
    const retries = spans('zkl create').reduce(
      (sum, { attributes }) => sum + Number(attributes['zkl.attempts']) - 1,
      0,
    );
    expect(spans('zkl create')).toHaveLength(50);
    expect(retries).toBeGreaterThan(0);
    expect(await total('zkl.client.operation.retries', { 'db.operation.name': 'create' })).toBe(retries);
    const elected = await total('zkl.client.leaderless.time');
    expect(elected).toBeGreaterThan(0);
    await Promise.all([...cluster.servers.values()].map((server) => server.stop({ graceful: false })));
    await Promise.allSettled(writes.map(() => client.get('/', { timeoutMs: 1_500 })));
    expect(await total('zkl.client.leaderless.time')).toBeGreaterThan(elected + 0.4);
    expect(await total('zkl.client.leaderless.time')).toBeLessThan((performance.now() - startedMs) / 1000);
  });

  it.each([...METHODS, 'setStatus'])("calls succeed even if the telemetry's %s throws", async (method) => {
    const { telemetry, thrown } = throwingAt(method);
    await using client = createClient({ endpoints, telemetry });
    expect(await withLock(client, '/thrown', () => client.cluster.status())).toMatchObject({ serverId: 1 });
    await expect(client.get('/none')).rejects.toMatchObject({ code: 'NO_NODE' });
    expect(thrown()).toBeGreaterThan(0);
  });

  it.each([
    [true, 'must be an object'],
    [{ tracer: trace }, 'getTracer'],
    [{ meter: null }, 'getMeter'],
    [{ paths: 'false' }, 'must be a boolean'],
    [{ path: true }, 'no option path'],
    [{ shouldTrace: 0.01 }, 'not a function'],
  ])('createClient rejects malformed telemetry options (%#)', (telemetry, words) => {
    expect(() => createClient({ endpoints, telemetry: telemetry as never })).toThrow(words);
  });
});
