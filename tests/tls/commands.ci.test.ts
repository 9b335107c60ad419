import { existsSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { openProcessCluster } from '@zkl/cli/cluster';
import { createClient } from '@zkl/client-sdk';
import { expect, it } from 'vitest';
import { temporaryFolder, zkl } from '../cli/run-zkl.ts';
import { PATIENCE_MS } from '../support/until.ts';

/** Runs a `zkl` command that must succeed, and returns the last JSON object that it prints. */
async function answerOf(...words: string[]): Promise<Record<string, unknown>> {
  const done = await zkl([...words, '--json'], { timeoutMs: 2 * PATIENCE_MS });
  expect(done.code, done.stdout + done.stderr).toBe(0);
  return done.json().at(-1) ?? {};
}

it('`zkl cert` creates a CA and a certificate, shows the certificate, and overwrites nothing', async () => {
  await using out = await temporaryFolder();
  await answerOf('cert', 'ca', '--out', out.path);
  const { certFile, keyFile } = await answerOf('cert', 'server', 'db1.example', '10.0.0.1', '--out', out.path);
  if (process.platform !== 'win32') expect(statSync(String(keyFile)).mode & 0o777).toBe(0o600);
  expect(await answerOf('cert', 'show', String(certFile))).toMatchObject({
    names: ['db1.example', '10.0.0.1'],
    uses: ['server', 'client'],
  });
  const again = await zkl(['cert', 'ca', '--out', out.path]);
  expect([again.code, again.stderr]).toEqual([2, expect.stringContaining('ca.pem exists')]);
});

it('`zkl cluster start --tls` creates all certificates, and later commands authenticate as `ops`', async () => {
  await using folder = await temporaryFolder();
  const here = ['--folder', folder.path];
  await answerOf('cluster', 'start', '--tls', '--size', '2', ...here);
  expect(await answerOf('whoami', ...here)).toMatchObject({ caller: 'ops' });
  const made = await answerOf('cert', 'client', 'billing', '--out', dirname(folder.path), ...here);
  expect(made).toMatchObject({
    line: 'billing: { certificate: "zkl:billing" }',
    caFile: join(folder.path, 'tls/ca.pem'),
  });
  await using cluster = await openProcessCluster(folder.path);
  await cluster.stop({ force: true });
  await answerOf('cluster', 'start', ...here);
  const [first] = await cluster.status();
  expect(first?.status?.security).toMatchObject({ tlsMode: 'required', policyEnforced: true, clearTextClients: 0 });
  const own = `certFile=${String(made['certFile'])}&keyFile=${String(made['keyFile'])}`;
  await using client = createClient(`${cluster.connectionString}&${own}&timeoutMs=${PATIENCE_MS}`);
  await client.create('/by-anyone');
  await cluster.destroy();
  expect(existsSync(folder.path)).toBe(false);
});
