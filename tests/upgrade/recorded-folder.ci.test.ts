import { cp, readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { createClient, type Client } from '@zkl/client-sdk';
import { ZnodeStateMachine } from '@zkl/state-machine';
import { describe, expect, it } from 'vitest';
import { dump } from '../../packages/state-machine/src/testing/dump.ts';
import { Cleanup, temporaryDirectory } from '../support/cleanup.ts';
import { startServer } from '../support/cluster.ts';
import { recordingOf } from './record/recordings.ts';

const packages = fileURLToPath(new URL('../../packages/', import.meta.url));
const releases = await readdir(join(packages, 'log-store/testdata/releases'));

/**
 * Loads the expected state: the snapshot that a release recorded of the same log as its data
 * directory.
 */
async function stateOf(release: string): Promise<ZnodeStateMachine> {
  const machine = new ZnodeStateMachine();
  const recording = recordingOf(join(packages, 'state-machine/testdata/releases'), release);
  const snapshot = await readFile(join(recording, 'snapshot.bin'));
  await machine.restore(
    (async function* () {
      yield snapshot;
    })(),
  );
  return machine;
}

async function read(client: Client, path: string, found: Map<string, unknown>): Promise<void> {
  const { data, stat } = await client.get(path);
  found.set(path, { data: data === null ? null : [...data], version: stat.version, created: stat.ctime });
  for await (const child of client.children(path)) await read(client, child.path, found);
}

describe.each(releases)('the data directory of a server of release %s', (release) => {
  it("this release starts from an old release's data directory and serves its data", async () => {
    await using cleanup = new Cleanup();
    const dataFolder = await temporaryDirectory(cleanup);
    await cp(join(packages, 'log-store/testdata/releases', release, 'data'), dataFolder, { recursive: true });
    const { server } = await startServer(cleanup, { clusterId: 'recorded', dataFolder }, 0);
    const client = createClient({ endpoints: [`127.0.0.1:${server.address.port}`] });
    cleanup.add(() => client.close());
    const found = new Map<string, unknown>();
    await read(client, '/', found);
    const machine = await stateOf(release);
    const expected = [...dump(machine)].map(([path, { data, stat }]): [string, unknown] => {
      return [path, { data, version: stat.version, created: stat.ctimeMs }];
    });
    expect(found).toEqual(new Map(expected));
    expect(await client.cluster.level()).toMatchObject({ level: machine.rules.level });
  });
});
