import { createClient } from '@zkl/client-sdk';
import { Inspector } from '@zkl/client-sdk/inspect';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { fileWith, POLICY, tokenOf } from '../../auth/support.ts';
import { Cleanup } from '../../support/cleanup.ts';
import { startCluster, type Cluster } from '../../support/cluster.ts';
import { PATIENCE_MS, until } from '../../support/until.ts';
import { zkl } from '../run-zkl.ts';

const cleanup = new Cleanup();
let cluster: Cluster;
let tokenFile = '';
beforeAll(async () => {
  cluster = await startCluster(cleanup, 3, { auth: { policyFile: await fileWith(cleanup, POLICY) } });
  tokenFile = await fileWith(cleanup, tokenOf('ops'));
});
afterAll(() => cleanup[Symbol.asyncDispose]());

const run = (...words: string[]) =>
  zkl([...words, '--endpoints', cluster.endpoints.join(), '--token-file', tokenFile, '--timeout', String(PATIENCE_MS)]);
const clientOf = (name: string, id: number) =>
  cleanup.use(
    createClient({
      ...{ endpoints: [cluster.members[id]!], discover: false },
      ...{ credentials: { token: tokenOf(name) }, timeoutMs: PATIENCE_MS },
    }),
  );
/** Repeats the command while a server is too busy to respond in time. */
const listed = (missing: number) =>
  until('the servers to respond', async () => {
    const lines = (await run('clients', '--json')).json() as { caller?: string; missing?: unknown[] }[];
    return lines.at(-1)?.missing?.length === missing && lines;
  });

test('`sessions end` ends all sessions of a caller or an address, and no others', async () => {
  const inspector = new Inspector(clientOf('ops', 1));
  const callers = async () => (await inspector.listSessions()).sessions.map(({ client }) => client?.caller ?? '?');
  const other = await clientOf('other', 1).session({ timeoutMs: 120_000 });
  const open = (count: number) =>
    Promise.all(Array.from({ length: count }, (_, n) => clientOf('app', 1 + (n % 3)).session({ timeoutMs: 4_000 })));
  await open(12);
  const elsewhere = await run('sessions', 'end', '--caller', 'app', '--address', '192.0.2.1', '--json');
  expect([elsewhere.code, elsewhere.json()]).toMatchObject([1, [{ error: { code: 'NO_SESSION' } }]]);
  // A server that responds too late leaves its sessions unknown, and the command says so.
  await until(
    "the caller's sessions to end",
    async () => {
      await run('sessions', 'end', '--caller', 'app', '--address', '::ffff:7f00:1');
      return (await callers()).join() === 'other';
    },
    2 * PATIENCE_MS,
  );
  await other.close();
});

test.each([[[]], [['0x1', '--caller', 'app']], [['--caller', '']], [['--address', 'localhost']]])(
  '`sessions end` with %j is a usage error',
  async (words) => expect((await run('sessions', 'end', ...words)).code).toBe(2),
);

test('`clients` adds up the servers, and names one that does not respond', async () => {
  for (const id of cluster.ids) {
    const client = clientOf('reader', id);
    await client.watch('/a').ready();
    await client.get('/missing').catch(() => undefined);
  }
  const reader = (await listed(0)).find(({ caller }) => caller === 'reader');
  expect(reader).toMatchObject({ connections: 3, watches: 3, failures: 3, serverIds: [1, 2, 3] });
  const follower = cluster.ids.find((id) => id !== cluster.leaderId)!;
  await cluster.kill([follower]);
  expect((await listed(1)).at(-1)).toMatchObject({ missing: [{ serverId: follower, why: 'noResponse' }] });
  const { stdout } = await run('clients');
  expect(stdout).toMatch(/caller .* requests\/s [^]* reader /);
  expect(stdout).toContain(`Server ${follower} did not respond, so its clients are missing.`);
});
