import { join } from 'node:path';
import { createClient } from '@zkl/client-sdk';
import { saveBackup } from '@zkl/client-sdk/backup';
import { verifyBackup } from '@zkl/server/backup';
import { expect, it } from 'vitest';
import { zkl } from '../cli/run-zkl.js';
import { Cleanup, temporaryDirectory } from '../support/cleanup.js';
import { startAs, startRelease } from './release-servers.js';
import { BuiltRelease, thisRelease } from './programs.js';
import { isInHistory, RELEASE_0_1, RELEASE_0_10 } from './release-source.js';

it.skipIf(!isInHistory(RELEASE_0_1.commit))(
  `a cluster of release ${RELEASE_0_1.name} can be backed up as soon as one server is upgraded`,
  async () => {
    await using cleanup = new Cleanup();
    const file = join(await temporaryDirectory(cleanup), 'old.zklb');
    const release = await BuiltRelease.build(RELEASE_0_1);
    cleanup.add(() => release.remove());
    const cluster = await startRelease(cleanup, release.server);
    await using client = createClient({ endpoints: cluster.endpoints, timeoutMs: 60_000 });
    await client.create('/a', 'old');
    await expect(saveBackup(client, file)).rejects.toThrow(/UNIMPLEMENTED.*earlier release/);
    await cluster.stop([2]);
    await startAs(cluster, 2, thisRelease(process.env['ZKL_SERVER_PROGRAM']!));
    expect(await saveBackup(client, file)).toMatchObject({ serverId: 2, history: undefined });
    expect(await verifyBackup(file)).toMatchObject([{ head: { level: 0 }, znodes: 2 }]);
  },
);

it.skipIf(!isInHistory(RELEASE_0_10.commit))(
  'on servers of release 0.10, `undo` restores from a backup, and prints a command that works there',
  async () => {
    await using cleanup = new Cleanup();
    const file = join(await temporaryDirectory(cleanup), 'old.zklb');
    const release = await BuiltRelease.build(RELEASE_0_10);
    cleanup.add(() => release.remove());
    const { endpoints } = await startRelease(cleanup, release.server);
    await using client = createClient({ endpoints, timeoutMs: 60_000 });
    const { zxid } = await client.put('/app/mode', 'saved');
    await saveBackup(client, file);
    await client.put('/app/mode', 'later');

    const at = `0x${zxid.toString(16)}`;
    const undone = await zkl(['undo', '/app', '--from', file, '--at', at, '--endpoints', endpoints.join(',')]);
    expect(undone.code, undone.stderr).toBe(0);
    const printed = [...undone.stderr.matchAll(/`[^`]*zkl ([^`]+)`/g)].at(-1)![1]!;
    const { code, stdout, stderr } = await zkl(printed.split(' '));
    expect(code, stderr).toBe(0);
    expect(stdout).toContain('later');
  },
);
