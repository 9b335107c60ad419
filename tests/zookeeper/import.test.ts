// The tests of the import that need no server.
import { readdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { Cleanup, temporaryDirectory } from '../support/cleanup.ts';
import { NEVER_MS } from '../support/until.ts';
import { runImport, smallSource } from './import-support.ts';

const limits = { logSegmentBytes: 1 << 20 };

it('an import that keeps the sessions does not wait, and warns about fencing tokens beyond 53 bits', async () => {
  await using cleanup = new Cleanup();
  const source = await smallSource(cleanup, { timeoutMs: NEVER_MS, epoch: 2 ** 21 });
  const server = { port: 0, limits, dataFolder: await temporaryDirectory(cleanup) };
  const request = { wait: true, afterEpoch: undefined };
  // The source's last write is from 2024, which stops only an import that ends the sessions.
  await expect(runImport(server, source, request)).rejects.toThrow(`add --after-epoch ${2 ** 21}\n`);
  const report = await runImport(server, source, { ...request, keepSessions: true });
  expect(report).toMatchObject({ znodes: 2, sessionsEnded: 0, sessionsKept: 1 });
  expect(report.epoch).toBeGreaterThanOrEqual(2 ** 21 + 65_536);
  expect(report.warnings).toEqual(
    ['password', '--after-epoch', '53 bits'].map((text): unknown => expect.stringContaining(text)),
  );
});

it('an import refuses ACLs that unauthenticated clients could bypass, and changes nothing', async () => {
  await using cleanup = new Cleanup();
  // The import opens no listener, and probes no address because the port is 0.
  const server = {
    host: '0.0.0.0',
    requirePolicy: false,
    port: 0,
    limits,
    dataFolder: await temporaryDirectory(cleanup),
  };
  await expect(runImport(server, await smallSource(cleanup))).rejects.toMatchObject({
    code: 'CONFIGURATION',
    message: expect.stringMatching(/"\/lock" has an ACL, but anyone can bypass it.*\n.*no data was changed/) as string,
  });
  expect(await readdir(server.dataFolder)).toEqual([]);

  const policyFile = join(await temporaryDirectory(cleanup), 'policy.yaml');
  await writeFile(policyFile, 'grants: []');
  const report = await runImport({ ...server, auth: { policyFile } }, await smallSource(cleanup));
  expect(report).toMatchObject({ sessionsEnded: 1, warnings: [] });
});
