import { mkdtemp, readdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createClient } from '@connectrpc/connect';
import { createConnectTransport } from '@connectrpc/connect-node';
import { openDataFolder } from '@zkl/log-store';
import { RegisterService } from '@zkl/protocol';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { ResyncQueue, type ResyncOptions } from './resync.ts';
import { deferred, type Deferred } from '../base/deferred.ts';
import { createServerIn, type ServerDependencies, type ZklServer } from '../testing/index.ts';

let folder = '';
const servers: ZklServer[] = [];
beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), 'zkl-anew-'));
});
afterEach(async () => {
  await Promise.all(servers.splice(0).map((server) => server.stop({ graceful: false })));
  await rm(folder, { recursive: true, force: true });
});

async function start(dependencies: ServerDependencies = {}): Promise<ZklServer> {
  const server = await createServerIn(dependencies, {
    port: 0,
    dataFolder: folder,
    limits: { logSegmentBytes: 256 << 10 },
  });
  servers.push(server);
  await server.ready;
  return server;
}

function openStore(): ReturnType<typeof openDataFolder> {
  return openDataFolder(folder, { clusterId: 'zkl', serverId: 1 });
}

/** HTTP/1.1, which keeps its connection as long as it may. */
function registerOf(server: ZklServer): ReturnType<typeof createClient<typeof RegisterService>> {
  const baseUrl = `http://127.0.0.1:${server.address.port}`;
  return createClient(RegisterService, createConnectTransport({ baseUrl, httpVersion: '1.1' }));
}

async function whenServing(server: ZklServer): Promise<void> {
  while (!server.status().serving) await new Promise((resolve) => setTimeout(resolve, 5));
}

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);

describe('a server that begins anew', () => {
  it('has its data and its address, and answers as before', { tags: 'slow' }, async () => {
    const server = await start();
    let failed = false;
    void server.failed.then(() => (failed = true));
    const { address } = server;
    const register = registerOf(server);
    await register.write({ value: bytes('kept') });
    await server.resync({ reason: 'a test', setAside: false });
    await whenServing(server);
    expect(server.address).toEqual(address);
    expect((await register.read({})).value).toEqual(bytes('kept'));
    expect(server.status().epoch).toBe(2);
    await server.ready;
    expect(failed).toBe(false);
  });

  it('has nothing when its data were put aside, and they are kept', { tags: 'slow' }, async () => {
    const server = await start();
    const register = registerOf(server);
    await register.write({ value: bytes('gone') });
    await server.resync({ reason: 'a test', setAside: true });
    await whenServing(server);
    expect((await register.read({})).version).toBe(0);
    expect(server.status().epoch).toBe(1);
    expect(await readdir(join(folder, 'set-aside-1'))).toContain('log-00000000000001.zkl');
  });

  it('can be stopped meanwhile, which leaves the data folder free', { tags: 'slow' }, async () => {
    for (const graceful of [true, false]) {
      const server = await start();
      const done = server.resync({ reason: 'a test', setAside: false });
      await server.stop({ graceful });
      await done;
      expect(server.status().serving).toBe(false);
      await expect(registerOf(server).read({})).rejects.toThrow();
    }
    await (await start()).stop();
  });

  it('has failed when it cannot start again', { tags: 'slow' }, async () => {
    let opened = 0;
    const server = await start({
      openStore: () => ((opened += 1) === 1 ? openStore() : Promise.reject(new Error('no such disk'))),
    });
    await server.resync({ reason: 'a test', setAside: false });
    expect(await server.failed).toMatchObject({ code: 'INTERNAL', message: 'no such disk' });
    await server.stop();
    await expect(registerOf(server).read({})).rejects.toThrow();
  });
});

describe('turns to begin anew', () => {
  /** Each turn, to be ended by hand. */
  function turnsOf(): {
    turns: ResyncQueue;
    begun: (ResyncOptions & { onRunEnded: () => void; end: Deferred<void> })[];
  } {
    const begun: (ResyncOptions & { onRunEnded: () => void; end: Deferred<void> })[] = [];
    const turns = new ResyncQueue((options, onRunEnded) => {
      const end = deferred<void>();
      begun.push({ ...options, onRunEnded, end });
      return end.promise;
    });
    return { turns, begun };
  }
  const settled = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

  it('are shared while the run that is to end has not ended', async () => {
    const { turns, begun } = turnsOf();
    const all = [turns.take({ reason: 'a', setAside: true }), turns.take({ reason: 'b', setAside: false })];
    await settled();
    expect(begun.map(({ reason }) => reason)).toEqual(['a']);
    expect(turns.underWay).toBeDefined();
    begun[0]!.end.resolve();
    await Promise.all(all);
    expect(turns.underWay).toBeUndefined();
  });

  it('follow one another when the later one asks for more, or means the next run', async () => {
    const { turns, begun } = turnsOf();
    void turns.take({ reason: 'a', setAside: false });
    void turns.take({ reason: 'b', setAside: true });
    await settled();
    expect(begun).toHaveLength(1);
    begun[0]!.end.resolve();
    await settled();
    expect(begun.map(({ reason }) => reason)).toEqual(['a', 'b']);
    begun[1]!.onRunEnded();
    const last = turns.take({ reason: 'c', setAside: false });
    begun[1]!.end.resolve();
    await settled();
    expect(begun.map(({ reason }) => reason)).toEqual(['a', 'b', 'c']);
    begun[2]!.end.resolve();
    await last;
    expect(turns.underWay).toBeUndefined();
  });
});
