import { createServer } from '@zkl/server';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { createClient } from '@connectrpc/connect';
import { SpanKind, SpanStatusCode } from '@opentelemetry/api';
import { createClient as createSdkClient } from '@zkl/client-sdk';
import { ZnodeService } from '@zkl/protocol';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { startGuarded, WAYS } from '../auth/support.ts';
import { run } from '../cli/run-zkl.ts';
import { connectTo } from '../server/clients.ts';
import { Cleanup, temporaryDirectory } from '../support/cleanup.ts';
import { startServer } from '../support/cluster.ts';
import { endOf, NODE_ARGS, zklServer } from '../support/server-process.ts';
import { METHODS, recordedTelemetry, scrape, throwingAt, typesOf } from './support.ts';

const cleanup = new Cleanup();
afterAll(() => cleanup[Symbol.asyncDispose]());

const traceId = 'ab'.repeat(16);
const spanId = 'cd'.repeat(8);
const traceparent = `00-${traceId}-${spanId}-01`;

describe('the spans of a server', () => {
  const { telemetry, spans, text } = recordedTelemetry();
  let guarded: Awaited<ReturnType<typeof startGuarded>>;
  beforeAll(async () => {
    guarded = await startGuarded(cleanup, { telemetry });
  });

  it.each(WAYS.slice(1))(
    "a server's spans over %s continue the caller's trace, and contain none of its data",
    async (way) => {
      const call = { headers: { traceparent, tracestate: 'shop=1' } };
      const request = { path: '/top/app/a', data: Buffer.from('secret-of-data') };
      const { header } = await createClient(ZnodeService, guarded.as('app', way)).set(request, call);
      const span = spans().at(-1)!;
      expect(span).toMatchObject({
        name: 'zkl.v1.ZnodeService/Set',
        kind: SpanKind.SERVER,
        parentSpanContext: { traceId, spanId },
      });
      expect(span.spanContext().traceState?.get('shop')).toBe('1');
      expect(span.attributes).toEqual({
        'rpc.system.name': way.startsWith('gRPC') ? 'grpc' : 'connectrpc',
        'rpc.method': 'Set',
        'zkl.cluster.id': 'zkl',
        'zkl.server.id': 1,
        'zkl.code': 'OK',
        'zkl.zxid': `0x${header?.zxid.toString(16)}`,
      });
      await expect(createClient(ZnodeService, guarded.as('idle', way)).get(request, call)).rejects.toThrow('NO_AUTH');
      expect(spans().at(-1)).toMatchObject({
        attributes: { 'zkl.code': 'NO_AUTH' },
        status: { code: SpanStatusCode.UNSET },
      });
      expect(await text()).not.toMatch(/secret-of|\/top/);
    },
  );

  it.each([
    ['is not sampled', `00-${traceId}-${spanId}-00`, []],
    ['is of a later version', `01-${traceId}-${spanId}-01-more`, [spanId]],
    ['is too long', `${traceparent}-more`, [undefined]],
    ['has an id of zeros', `00-${'0'.repeat(32)}-${spanId}-01`, [undefined]],
    ['is empty', '', [undefined]],
  ])('a traceparent header that %s is handled as the W3C standard says', async (_, header, parents) => {
    const before = spans().length;
    await guarded.ops.get({ path: '/' }, { headers: { traceparent: header } });
    expect(
      spans()
        .slice(before)
        .map((span) => span.parentSpanContext?.spanId),
    ).toEqual(parents);
  });

  it("a server's spans have paths on request, and an error status when the server fails", async () => {
    const { baseUrl } = await startServer(cleanup, {
      telemetry: { tracer: telemetry.tracer, paths: true },
      timing: { requestTimeoutMs: 100 },
    });
    const znodes = createClient(ZnodeService, connectTo(cleanup, baseUrl));
    await expect(znodes.get({ path: '/shown', read: { consistency: 2, atLeastZxid: 99n << 32n } })).rejects.toThrow();
    expect(spans().at(-1)).toMatchObject({
      attributes: { 'zkl.path': '/shown' },
      status: { code: SpanStatusCode.ERROR },
    });
  });
});

describe('the telemetry of a server', () => {
  it('a server exports every metric to the OpenTelemetry meter, with a last reading when it stops', async () => {
    const { telemetry, metrics, total } = recordedTelemetry();
    const { server, baseUrl } = await startServer(cleanup, { telemetry });
    await using client = createSdkClient({ endpoints: [baseUrl] });
    await client.create('/a');
    await createClient(ZnodeService, connectTo(cleanup, baseUrl)).get({ path: '/a' });
    const text = await scrape(baseUrl);
    const names = [...typesOf(text).keys()].filter((name) => text.includes(`\n${name}`));
    expect((await metrics()).map(({ descriptor }) => descriptor.name).sort()).toEqual(names.sort());
    expect(await total('zkl_operations_total', { kind: 'create', code: 'OK', server_id: '1' })).toBe(1);
    expect(await total('zkl_operation_duration_seconds', { kind: 'create', cluster_id: 'zkl' })).toBe(1);
    const removed = vi.spyOn(telemetry.meter, 'removeBatchObservableCallback');
    await client.create('/b');
    await server.stop();
    expect(await total('zkl_operations_total', { kind: 'create', code: 'OK' })).toBe(2);
    expect(await total('zkl_serving')).toBe(0);
    expect(removed).toHaveBeenCalledOnce();
  });

  it('a server exports metrics to the meter even with /metrics switched off', async () => {
    const { telemetry, total } = recordedTelemetry();
    const dataFolder = await temporaryDirectory(cleanup);
    await using server = await createServer({ port: 0, dataFolder, logger: false, telemetry, metrics: false });
    await server.ready;
    const baseUrl = `http://127.0.0.1:${server.address.port}`;
    expect(await total('zkl_leading')).toBe(1);
    expect((await fetch(`${baseUrl}/metrics`)).status).toBe(404);
  });

  it.each([...METHODS, 'addBatchObservableCallback'])(
    "a server keeps working if the telemetry's %s throws",
    async (method) => {
      const { telemetry, thrown } = throwingAt(method);
      const { server, baseUrl } = await startServer(cleanup, { telemetry });
      const znodes = createClient(ZnodeService, connectTo(cleanup, baseUrl));
      await znodes.create({ path: '/a' });
      await expect(znodes.create({ path: '/a' })).rejects.toThrow('NODE_EXISTS');
      await server.stop();
      expect(thrown()).toBeGreaterThan(0);
    },
  );

  it('createServer rejects malformed telemetry options', async () => {
    const options = { port: 0, dataFolder: await temporaryDirectory(cleanup) };
    await expect(createServer({ ...options, telemetry: { tracer: {} as never } })).rejects.toThrow('getTracer');
    await expect(createServer({ ...options, telemetryModule: 'a.mjs' })).rejects.toThrow(
      'works only with the zkl-server command',
    );
  });
});

describe('zkl-server --telemetry-module', () => {
  let folder = '';
  beforeAll(async () => {
    // The directory is next to the built server, so that the module's imports resolve.
    folder = await mkdtemp(join(dirname(NODE_ARGS[0]!), 'with space #'));
    cleanup.add(() => rm(folder, { recursive: true }));
  });

  async function startWith(name: string, code: string) {
    await writeFile(join(folder, name), code);
    const dataFolder = await temporaryDirectory(cleanup);
    return zklServer(cleanup, '--port', '0', '--data-folder', dataFolder, '--telemetry-module', join(folder, name));
  }

  it("the manual's telemetry module runs, and the last spans are sent when the server stops", async () => {
    const page = await readFile(new URL('../../docs/operating/telemetry.md', import.meta.url), 'utf8');
    const [setup = '', app = ''] = [...page.matchAll(/^```js\n(.*?)^```/gms)].map(([, code]) => code);
    const server = await startWith('telemetry.mjs', setup);
    const { address = '' } = await server.event('serving');
    await writeFile(join(folder, 'app.mjs'), app.replace('127.0.0.1:7001', address));
    const done = await run(join(folder, 'app.mjs'), []);
    expect([done.code, done.stderr]).toEqual([0, '']);
    for (const name of ['zkl lock wait', 'zkl lock hold', 'zkl get', 'zkl.client.operation.duration'])
      expect(done.stdout).toContain(name);
    await createClient(ZnodeService, connectTo(cleanup, `http://${address}`)).get(
      { path: '/' },
      { headers: { traceparent } },
    );
    server.child.kill('SIGTERM');
    expect(await server.ended).toBe(0);
    expect(server.stdout).toContain(traceId);
    expect(server.stdout).toContain('zkl_commit_seconds');
    expect(server.stdout).toContain('zkl_operations_total');
    expect(server.stdout).not.toContain('unknown_service');
  });

  it('a telemetry module may be CommonJS, and a shutdown that hangs does not block the exit', async () => {
    const code = 'module.exports = { tracer: { startSpan() {} }, shutdown: () => new Promise(() => {}) };';
    const server = await startWith('hangs.cjs', code);
    await server.event('serving');
    server.child.kill('SIGTERM');
    expect(await server.ended).toBe(0);
    await server.event('telemetry_lost');
  });

  it.each([
    ['throw new Error("no collector");', 'cannot be loaded: Error: no collector'],
    ['export const tracers = 1;', 'exports neither tracer nor meter'],
  ])('the server rejects the telemetry module `%s`', async (code, words) => {
    const { code: exitCode, stderr } = await endOf(await startWith('wrong.mjs', code));
    expect(stderr).toContain(words);
    expect(exitCode).toBe(2);
  });
});
