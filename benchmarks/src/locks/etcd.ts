import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { freePorts } from '../../../tests/support/ports.ts';
import { findEtcd } from '../compare/peers/find-peers.ts';
import { etcdServers } from '../compare/systems/etcd.ts';
import { endProcess, startProcess } from '../compare/systems/process.ts';
import type { Surroundings } from '../stores/surroundings.ts';
import type { Contestant } from './contestant.ts';
import { npmClient } from './npm-clients.ts';

interface Etcd {
  lock(key: string): { do(work: () => void): Promise<void> };
  close(): void;
}
interface Etcd3 {
  readonly Etcd3: new (options: object) => Etcd;
}

const SERVERS = 3;

/** Locks of the client etcd3 on three servers of etcd. It cannot wait for a lock that is held. */
export async function etcdLocks(surroundings: Surroundings): Promise<Contestant | undefined> {
  const { say, folder, cleanup } = surroundings;
  const program = await findEtcd(surroundings.mayInstall, say).catch((error: Error) =>
    say(`etcd is left out: ${error.message}`),
  );
  if (typeof program !== 'string') return undefined;
  const etcd3 = await npmClient<Etcd3>('etcd3', '1.1.2', surroundings);
  if (etcd3 === undefined) return undefined;
  const kind = etcdServers(program);
  const ports = await freePorts(SERVERS * 2);
  const places = Array.from({ length: SERVERS }, (_, at) => ({
    id: at + 1,
    ports: ports.slice(2 * at, 2 * at + 2),
    folder: join(folder, `etcd-${at + 1}`),
  }));
  for (const place of places) {
    await mkdir(place.folder, { mode: 0o700 });
    const server = startProcess(await kind.prepare(place, places), `${place.folder}.log`, 'log');
    cleanup.defer(() => endProcess(server));
  }
  for (let tries = 0; ; tries += 1) {
    const roles = await Promise.all(places.map((place) => kind.role(place).catch(() => undefined)));
    if (roles.every((role) => role !== undefined)) break;
    if (tries > 300) throw new Error('etcd has no leader after 30 s');
    await delay(100);
  }
  const client = new etcd3.Etcd3({ hosts: places.map((place) => `http://${kind.endpoint(place)}`) });
  cleanup.defer(() => client.close());
  return {
    name: 'etcd3 on 3 etcd servers',
    canWait: false,
    withLock: (lock, work) => client.lock(`lock-${lock}`).do(work),
  };
}
