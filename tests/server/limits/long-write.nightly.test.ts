import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { createClient } from '@zkl/client-sdk';
import { freshProgram } from '@zkl/dev-tools/fresh-program';
import { expect, test } from 'vitest';
import { Cleanup, temporaryDirectory } from '../../support/cleanup.ts';
import { membersOf } from '../../support/ports.ts';
import { ServerProcess } from '../../support/server-process.ts';
import { PATIENCE_MS, until } from '../../support/until.ts';
import { newAuthority } from '../../tls/support.ts';

const ELECTION_TIMEOUT_MS = 1_000;

test.each([
  { name: 'a slow leader', hasTls: false, leaderMs: 3_400, followerMs: 2_000 },
  { name: 'a slow leader and TLS', hasTls: true, leaderMs: 3_400, followerMs: 2_000 },
  { name: 'slow followers and TLS', hasTls: true, leaderMs: 2_000, followerMs: 3_400 },
])('a write that outlasts the election timeout causes no election, with $name', async ({ hasTls, ...pauses }) => {
  await using cleanup = new Cleanup();
  const program = fileURLToPath(await freshProgram('tests/server/programs/slow-deletes.ts'));
  const [directory, members] = [await temporaryDirectory(cleanup), await membersOf(3)];
  const files = hasTls ? await (await newAuthority(cleanup)).server() : undefined;
  const servers = [1, 2, 3].map((serverId) => {
    const options = {
      serverId,
      members,
      dataDir: join(directory, `${serverId}`),
      timing: { electionTimeoutMs: ELECTION_TIMEOUT_MS },
      logger: false,
      ...(files && { tls: { mode: 'required', peers: 'required', ...files } }),
    };
    return new ServerProcess(cleanup, [process.execPath, program, JSON.stringify({ options, ...pauses })]);
  });
  await until('a leader', () => servers.some(({ stdout }) => stdout !== ''));
  const tls = files && { tls: { caFile: files.caFile } };
  const client = cleanup.use(createClient({ endpoints: Object.values(members), timeoutMs: PATIENCE_MS, ...tls }));
  await Promise.all(Array.from({ length: 20 }, (_, index) => client.put(`/tree/${index}`, '')));
  // A follower would get the commit early, with the response to a write that it has forwarded.
  await client.connect({ serverId: servers.findIndex(({ stdout }) => stdout.endsWith('leading\n')) + 1 });

  // The session's heartbeats put other messages on the peer connections at the same time.
  const session = await client.session({ timeoutMs: 20_000 });
  const epochOf = async (): Promise<bigint> => (await client.put('/marker', '')).stat.mzxid >> 32n;
  const before = await epochOf();
  await client.deleteRecursive('/tree');

  expect(await epochOf()).toBe(before);
  expect(session.signal.aborted).toBe(false);
});
