// Runs the commands of docs/from-zookeeper.md.
import { requests } from '@zkl/zookeeper/testing';
import { describe, expect, test } from 'vitest';
import { Cleanup } from '../../support/cleanup.ts';
import { zkCli } from '../../zookeeper/clients/programs.ts';
import { openSession } from '../../zookeeper/harness.ts';
import { hasZooKeeper, startZooKeeper } from '../../zookeeper/real-zookeeper.ts';
import { Project, readPage } from './follow-page.ts';

/**
 * Follows a page, with `replacements` for ZooKeeper's port and data directory. The server listens
 * on loopback instead of all interfaces, so that a test opens no port to other machines.
 */
async function follow(cleanup: Cleanup, page: string, replacements: Record<string, string> = {}): Promise<string> {
  const project = await Project.create(cleanup);
  await project.addProgram('zkCli.sh', `exec ${zkCli().join(' ')} "$@"`);
  return project.follow(page, {
    edit: (text) =>
      text
        .replace(/^host: .*/m, 'host: 127.0.0.1')
        .replaceAll(/\b2181\b|\/var\/lib\/zookeeper/g, (original) => replacements[original]!),
    replaceLine: (line) => {
      if (!line.endsWith(' &')) return undefined;
      project.start(line.slice(0, -2));
      return openSession(cleanup, `127.0.0.1:${replacements[2181]}`);
    },
  });
}

describe.skipIf(!hasZooKeeper)('the documentation on replacing ZooKeeper', () => {
  test('every command in docs/from-zookeeper.md does what the page says', async () => {
    await using cleanup = new Cleanup();
    const zookeeper = await startZooKeeper(cleanup);
    await (await openSession(cleanup, zookeeper.connectString)).client.call(requests.create('/app'));
    await zookeeper.kill(zookeeper.ids, 'SIGTERM');
    const replacements = { 2181: String(zookeeper.port()), '/var/lib/zookeeper': zookeeper.dataDir() };
    expect(await follow(cleanup, await readPage('docs/from-zookeeper.md'), replacements)).toContain('[app, zookeeper]');
  });
});
