import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { createServer as createNetServer, type AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createClient } from '@connectrpc/connect';
import { createConnectTransport } from '@connectrpc/connect-node';
import { RegisterService } from '@zkl/protocol';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { createServer } from '../../create-server.ts';
import type { ZklServer } from '../../zkl-server.ts';

let folder = '';
const servers: ZklServer[] = [];
beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), 'zkl-apart-'));
});
afterEach(async () => {
  await Promise.all(servers.splice(0).map((server) => server.stop({ graceful: false })));
  await rm(folder, { recursive: true, force: true });
});

async function addresses(count: number): Promise<string[]> {
  const probes = await Promise.all(
    Array.from({ length: count }, async () => {
      const probe = createNetServer().listen(0, '127.0.0.1');
      await once(probe, 'listening');
      return probe;
    }),
  );
  const found = probes.map((probe) => `127.0.0.1:${(probe.address() as AddressInfo).port}`);
  await Promise.all(probes.map((probe) => once(probe.close(), 'close')));
  return found;
}

async function start(serverId: number, members: Record<number, string>): Promise<ZklServer> {
  const dataFolder = join(folder, String(serverId));
  // The cluster starts without its third member.
  const initialClusterState = serverId < 3 ? 'always' : 'auto';
  const server = await createServer({ serverId, members, dataFolder, initialClusterState, logger: false });
  servers.push(server);
  return server;
}

it('a server without its list of members refuses clients beside the cluster that counts on it', async () => {
  const [a = '', b = '', c = ''] = await addresses(3);
  const cluster = await Promise.all([1, 2].map((id) => start(id, { 1: a, 2: b, 3: c })));
  await Promise.all(cluster.map(({ ready }) => ready));
  const alone = await start(3, { 3: c });
  await vi.waitFor(() => expect(alone.status().notServing).toMatch(/members 1, 2, 3 lists it as a member/), 20_000);
  const register = createClient(
    RegisterService,
    createConnectTransport({ baseUrl: `http://${c}`, httpVersion: '1.1' }),
  );
  await expect(register.read({})).rejects.toThrow(/members 1, 2, 3 lists it as a member, so it rejects clients/);
  expect(alone.status().serving).toBe(false);
  expect(cluster.every((server) => server.status().serving)).toBe(true);
});
