import { build } from 'esbuild';
import { fileURLToPath } from 'node:url';
import { runInNewContext } from 'node:vm';
import { gzipSync } from 'node:zlib';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { TestCluster } from '../testing/test-cluster.ts';
import { createClient, isZklError } from './index.ts';

/** @param names - The exports that the application uses. */
function bundle(entry: string, format: 'esm' | 'iife' = 'esm', target = 'esnext', names = '*') {
  return build({
    stdin: { contents: `export ${names} from '${entry}';`, resolveDir: fileURLToPath(new URL('.', import.meta.url)) },
    bundle: true,
    write: false,
    metafile: true,
    format,
    target,
    globalName: 'zkl',
    platform: 'browser',
    conditions: ['@zkl/source'],
    logLevel: 'silent',
    minify: true,
  });
}

const WEB_GLOBALS = {
  ...{ AbortController, AbortSignal, clearTimeout, crypto, fetch, Headers, performance, Response, setTimeout },
  ...{ clearInterval, queueMicrotask, setInterval, TextDecoder, TextEncoder, URL, URLSearchParams },
};

/** Deletes later built-ins. The type check finds them in the client, but not in its libraries. */
const ONLY_ES2024 = `
  const remove = (owner, names) => names.split(' ').forEach((name) => delete owner[name]);
  remove(Iterator.prototype, 'drop every filter find flatMap forEach map reduce some take toArray');
  remove(Set.prototype, 'difference intersection isDisjointFrom isSubsetOf isSupersetOf symmetricDifference union');
  for (const { prototype } of [Map, WeakMap]) remove(prototype, 'getOrInsert getOrInsertComputed');
  remove(Uint8Array, 'fromBase64 fromHex');
  remove(Uint8Array.prototype, 'setFromBase64 setFromHex toBase64 toHex');
  remove(JSON, 'isRawJSON rawJSON');
  remove(Array, 'fromAsync');
  remove(Error, 'isError');
  remove(Promise, 'try');
  remove(RegExp, 'escape');
  remove(globalThis, 'AsyncDisposableStack DisposableStack Float16Array Iterator SuppressedError Temporal');
  // The properties of Symbol cannot be deleted.
  const { dispose, asyncDispose, ...older } = Object.getOwnPropertyDescriptors(Symbol);
  Symbol = Object.defineProperties(Symbol.bind(), older);
`;

describe('the entry for browsers', () => {
  it('is bundled without any module of Node.js, and stays within its size limit', async () => {
    const { metafile, outputFiles } = await bundle('./index.ts', 'esm', 'esnext', '{ createClient }');
    const inputs = Object.keys(metafile.inputs);
    expect(
      inputs.filter((input) => input.startsWith('node:') || /channel\/(node|direct|http2)|connect-node/.test(input)),
    ).toEqual([]);
    const imports = Object.values(metafile.outputs).flatMap((output) => output.imports.map(({ path }) => path));
    expect(imports).toEqual([]);
    // The client takes its descriptors from @zkl/protocol/lean alone.
    expect(inputs.filter((input) => input.includes('/gen/zkl/'))).toEqual([]);
    expect(outputFiles[0]!.text, 'encoders that only servers need').not.toContain('case"raiseLevel"');
    expect(gzipSync(outputFiles[0]!.contents).byteLength).toBeLessThanOrEqual(85_000);
  });

  it('contains only the recipes that an application imports', async () => {
    const { metafile } = await bundle('./index.ts', 'esm', 'esnext', '{ createClient, liveValue }');
    const included = Object.values(metafile.outputs).flatMap(({ inputs }) => Object.keys(inputs));
    const recipes = included.flatMap((input) => /recipes\/([\w-]+)\.ts$/.exec(input)?.[1] ?? []);
    expect(recipes).toEqual(['live-value']);
  });

  it('keeps the names of errors when it is minified', async () => {
    const { outputFiles } = await bundle('./index.ts', 'iife', 'es2022');
    const classes = Object.keys(await import('./index.ts')).filter((name) => /^[A-Z]\w+Error$/.test(name));
    const create = "(name) => new zkl[name]({ code: 'X', message: 'x', outcome: 'rejected' }).name";
    const code = `${outputFiles[0]!.text} classes.map(${create})`;
    expect(classes).toHaveLength(10);
    expect(runInNewContext(code, { TextDecoder, TextEncoder, classes })).toEqual(classes);
  });

  it('has the code for telemetry only in the entry for that, and nothing of OpenTelemetry', async () => {
    const inputsOf = async (entry: string) => Object.keys((await bundle(entry)).metafile.inputs).join();
    expect(await inputsOf('./index.ts')).not.toContain('/engine/telemetry/');
    const inputs = await inputsOf('./telemetry.ts');
    expect(inputs).toContain('/engine/telemetry/');
    expect(inputs).not.toContain('@opentelemetry');
  });

  it('can be combined with withLock, which uses Node.js only where it is available', async () => {
    const { outputFiles } = await bundle('../recipes/with-lock.ts', 'iife', 'es2022');
    expect(runInNewContext(`${outputFiles[0]!.text} typeof zkl.withLock`, { TextDecoder, TextEncoder })).toBe(
      'function',
    );
  });

  it('is needed: that for Node.js is refused by a bundler', async () => {
    await expect(bundle('../index.ts')).rejects.toThrow('node:net');
  });
});

describe('the client for browsers, over fetch', () => {
  let cluster: TestCluster;
  let endless: Server;

  beforeAll(async () => {
    cluster = await TestCluster.start(1, { http1: true });
    endless = createServer((_, response) => {
      response.writeHead(200, { 'content-type': 'application/proto' });
      const more = (): void => {
        while (!response.destroyed && response.write(Buffer.alloc(65_536)));
      };
      response.on('drain', more);
      more();
    });
    await new Promise<void>((resolve) => endless.listen(0, '127.0.0.1', resolve));
  });

  afterAll(async () => {
    await cluster[Symbol.asyncDispose]();
    endless.closeAllConnections();
    await new Promise((resolve) => endless.close(resolve));
  });

  it('does what that for Node.js does', async () => {
    await using client = createClient({ endpoints: cluster.endpoints });
    await client.create('/w', 'one');
    expect((await client.get('/w')).text()).toBe('one');
    await expect(client.create('/w')).rejects.toMatchObject({ code: 'NODE_EXISTS', outcome: 'rejected', path: '/w' });
    await client.register.write('1');
    expect((await client.register.guess('1')).matched).toBe(true);
    expect(await client.cluster.status()).toMatchObject({ serverId: 1 });
  });

  it('runs with only ES2024 and the globals of the web', async () => {
    const { outputFiles } = await bundle('./index.ts', 'iife', 'es2022');
    const program = `(async () => {
      const client = zkl.createClient({ endpoints });
      await client.create('/old', 'one');
      const text = (await client.get('/old')).text();
      const exists = await client.create('/old').catch((error) => error.code);
      await client.close();
      const nobody = zkl.createClient('zkl://127.0.0.1:1/?timeoutMs=50');
      return [text, exists, await nobody.exists('/a').catch((error) => error.code)].join();
    })()`;
    const context = { ...WEB_GLOBALS, endpoints: cluster.endpoints };
    const result: unknown = await runInNewContext(`{${ONLY_ES2024}} ${outputFiles[0]!.text} ${program}`, context);
    expect(result).toBe('one,NODE_EXISTS,CONNECTION_LOSS');
  });

  it('ends in a typed error when nobody listens, or the reply never ends', async () => {
    await using nobody = createClient({ endpoints: ['127.0.0.1:1'], timeoutMs: 200 });
    const lost: unknown = await nobody.register.write('x').catch((error: unknown) => error);
    // No write leaves before a server is known to be there.
    expect(isZklError(lost, 'CONNECTION_LOSS') && lost.outcome).toBe('rejected');
    const address = `127.0.0.1:${(endless.address() as AddressInfo).port}`;
    await using flooded = createClient({ endpoints: [address], timeoutMs: 5_000, messageBytesMax: 65_536 });
    await expect(flooded.register.read()).rejects.toMatchObject({ code: 'PROTOCOL' });
  });

  it('aborts', async () => {
    await using client = createClient({ endpoints: cluster.endpoints });
    await client.register.read();
    const server = cluster.server(1);
    const before = server.requests;
    const controller = new AbortController();
    server.faults.before = () => new Promise((resolve) => controller.signal.addEventListener('abort', () => resolve()));
    const write = client.register.write('x', { signal: controller.signal }).catch((error: unknown) => error);
    while (server.requests === before) await new Promise((resolve) => setTimeout(resolve, 2));
    controller.abort();
    expect(await write).toMatchObject({ code: 'ABORTED', outcome: 'unknown' });
    server.faults.before = undefined;
  });
});
