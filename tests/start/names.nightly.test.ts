import { expect, it } from 'vitest';
import { Cleanup } from '../support/cleanup.ts';
import { NODE_ARGS, type ServerProcess } from '../support/server-process.ts';
import { PATIENCE_MS, until } from '../support/until.ts';
import { OwnNetwork, stop, whyNoNetwork } from './own-network.ts';

const obstacle = whyNoNetwork();

const GET = 'http.get(process.argv[1], (reply) => { console.log(reply.statusCode); reply.pipe(process.stdout); })';
const probe = (network: OwnNetwork, path: string): Promise<string> =>
  network.run(process.execPath, '-e', GET, `http://127.0.0.1:7071${path}`);

const zkl = (network: OwnNetwork, id: number, ...args: string[]): Promise<string> =>
  network.run(process.execPath, process.env['CLI_PROGRAM_UNDER_TEST']!, '--endpoints', `127.0.0.1:700${id}`, ...args);

const says = (server: ServerProcess, words: string): Promise<unknown> =>
  until(words, () => server.stdout.includes(words));

/** Starts three servers that listen on all addresses, as they do in Kubernetes pods. */
async function serve(network: OwnNetwork): Promise<[ServerProcess, ServerProcess, ServerProcess]> {
  const start = async (id: number): Promise<ServerProcess> => {
    await network.address('add', 10 + id);
    network.name(id, 10 + id);
    const server = network.start(id, '--host', '*');
    await says(server, 'level_raised');
    expect(await server.event('serving')).toMatchObject({ serverId: id });
    return server;
  };
  return Promise.all([start(1), start(2), start(3)]);
}

it('a server waits for its DNS name and then for its interface, and reports this in /readyz', async ({ skip }) => {
  skip(obstacle !== undefined, obstacle);
  await using cleanup = new Cleanup();
  const network = await OwnNetwork.make(cleanup, NODE_ARGS[0]!);
  const server = network.start(1, '--members', '1=zkl-1.zkl.test:7001');
  await says(server, 'does not resolve');
  expect(await probe(network, '/livez')).toBe('200\nok\n');
  expect(await probe(network, '/readyz')).toMatch(/^503\n.*waiting for its address.*zkl-1/);
  expect((await server.event('not_ready'))['msg']).toContain('waiting for its address');
  network.name(1, 11);
  await says(server, 'is not an address of this machine');
  await network.address('add', 11);
  expect(await server.event('serving')).toMatchObject({ address: '10.77.0.11:7001' });
  // A new cluster serves before it is ready, because it first raises its feature level.
  await expect.poll(() => probe(network, '/readyz'), { timeout: PATIENCE_MS }).toBe('200\nok\n');
});

it('servers find a member whose address has changed, and `zkl status` shows the leader through a tunnel', async ({
  skip,
}) => {
  skip(obstacle !== undefined, obstacle);
  await using cleanup = new Cleanup();
  const network = await OwnNetwork.make(cleanup, NODE_ARGS[0]!);
  const [first] = await serve(network);
  await stop(first);
  await network.address('delete', 11);
  await network.address('add', 21);
  const moved = network.start(1, '--host', '*');
  await moved.event('listening');
  expect(await probe(network, '/readyz')).toMatch(/^503\n.*quorum/);
  network.name(1, 21);
  await moved.event('serving');
  // A client at the other end of a tunnel cannot resolve the members' names.
  network.dns.addresses.clear();
  const reported = /server ([23]) leads in epoch[^]*server \1 cannot be asked from here, so server 1 reported/;
  await expect.poll(() => zkl(network, 1, 'status'), { timeout: PATIENCE_MS }).toMatch(reported);
});

it('a cluster keeps writing while DNS does not respond, and a stopped server exits promptly', async ({ skip }) => {
  skip(obstacle !== undefined, obstacle);
  await using cleanup = new Cleanup();
  const network = await OwnNetwork.make(cleanup, NODE_ARGS[0]!);
  const [first, second] = await serve(network);
  network.dns.isSilent = true;
  await stop(first);
  // Server 1 reaches its peers by IP address. They reach it at the address that its name last
  // resolved to.
  const members = '1=zkl-1.zkl.test:7001,2=10.77.0.12:7002,3=10.77.0.13:7003';
  await network.start(1, '--host', '*', '--members', members).event('serving');
  const write = `fetch('http://127.0.0.1:7002/zkl.v1.ZnodeService/Create', {
    method: 'POST', headers: { 'content-type': 'application/json' }, body: JSON.stringify({ path: '/' + Date.now() }),
  }).then(({ status }) => process.stdout.write(String(status)))`;
  await expect.poll(() => network.run(process.execPath, '-e', write), { timeout: PATIENCE_MS }).toBe('200');
  const exited = stop(second);
  await second.event('stopped');
  // The process must exit before this 8 s lookup fails. With glibc's default timeouts, its own
  // pending lookup would take 20 s.
  const lookup = ['RES_OPTIONS=timeout:2 attempts:2', process.execPath, '-e', "dns.lookup('a.zkl.test', () => {})"];
  expect(await Promise.race([exited, network.run('env', ...lookup)])).toBe(0);
});

it('a server can use its disk while more DNS lookups hang than Node.js has threads', async ({ skip }) => {
  skip(obstacle !== undefined, obstacle);
  await using cleanup = new Cleanup();
  const network = await OwnNetwork.make(cleanup, NODE_ARGS[0]!);
  network.dns.isSilent = true;
  network.resolverOptions = 'timeout:30 attempts:5';
  const members = [1, 2, 3, 4, 5, 6, 7].map((id) => `${id}=zkl-${id}.zkl.test:700${id}`);
  // Before the server logs `listening`, it has started to look up its peers and has synced a file.
  await network.start(1, '--host', '*', '--members', members.join()).event('listening');
  await until('two questions', () => new Set(network.dns.asked).size >= 2);
  expect(new Set(network.dns.asked).size).toBe(2);
});
