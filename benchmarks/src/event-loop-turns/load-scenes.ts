import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Writable } from 'node:stream';
import type { ProcessCluster } from '@zkl/cli/cluster';
import { createClient } from '@zkl/client-sdk';
import { saveBackup } from '@zkl/client-sdk/backup';
import { until } from '../../../tests/support/until.ts';
import { policyWith } from '../benchmark-policy.ts';
import { fill, type Scene } from './scene.ts';

const DAY_MS = 86_400_000;

/** Servers that load their files. */
export const LOAD_SCENES: Readonly<Record<string, Scene>> = {
  restart: restartWith('znodes', {}),
  'restart-ttl': restartWith('TTL znodes', { mode: 'ttl', ttlMs: DAY_MS }),
  policy: {
    title: 'grants of a policy are reloaded',
    size: 10_000,
    policy: policyOf(2),
    async play({ cluster, size, measure }) {
      const reloads = (): number[] =>
        cluster.members.map(({ logFile }) => readFileSync(logFile, 'utf8').split('"event":"reloaded"').length);
      const [before, policy] = [reloads(), policyOf(size)];
      await measure(async () => {
        writeFileSync(join(cluster.folder, 'policy.yaml'), policy);
        await Promise.all(cluster.members.map(({ id }) => cluster.kill(id, 'SIGHUP')));
        await until('the reload', () => reloads().every((count, index) => count > before[index]!));
      });
    },
  },
};

/** A server ignores a policy that has not changed, so each has other paths. */
function policyOf(grants: number): string {
  const prefix = `/teams-${Date.now()}`;
  return policyWith(grants, (index) => (index === 0 ? '/' : `${prefix}/${index}`));
}

/** A fresh backup is the only way to ask for one. */
async function takeSnapshot(address: string, tls: ProcessCluster['tls']): Promise<void> {
  await using client = createClient({ endpoints: [address], tls, discover: false });
  await saveBackup(client, new Writable({ write: (_chunk, _encoding, done) => done() }), { fresh: true });
}

/** Restarts a follower, or the only server. */
function restartWith(what: string, options: Parameters<typeof fill>[3]): Scene {
  return {
    title: `${what} are loaded from a snapshot at a restart`,
    size: 1_000_000,
    async play({ cluster, client, size, isFirst, measure }) {
      if (isFirst) await fill(client, '/tree', size, options);
      const leader = await cluster.leader();
      const { id, address } = cluster.members.find((member) => member.id !== leader.id) ?? leader;
      if (isFirst) await takeSnapshot(address, cluster.tls);
      await measure(async () => {
        await cluster.kill(id);
        await cluster.restart(id);
      });
    },
  };
}
