import { findProgram, run } from '../compare/peers/packages.ts';
import { Cluster } from '../compare/systems/cluster.ts';
import { zklServers } from '../compare/systems/zkl.ts';
import type { Surroundings } from '../stores/surroundings.ts';
import { npmClient } from '../locks/npm-clients.ts';
import { findPostgres, startPostgres } from '../stores/postgres-server.ts';
import { startRedis } from '../stores/redis-server.ts';
import type { StoreServer } from '../stores/store-server.ts';
import type { Settings } from './instance/protocol.ts';

/** The servers of one lane. */
export interface Store {
  readonly ports: readonly number[];
  /** Sends SIGKILL to the only server, or to the leader. */
  kill(): Promise<void>;
  restart(): Promise<void>;
}

/** A scheduling library and its store. */
export interface System {
  readonly name: string;
  readonly library: Settings['library'];
  /** From the start of the instances until they can run a new job on time. */
  readonly warmupMs: number;
  /** The period of the timer on which the detection of a dead instance depends. */
  readonly checkPeriodMs: number;
  /** Trials that run side by side, so that all systems finish at about the same time. */
  readonly lanes: number;
  startStore(place: Pick<Surroundings, 'folder' | 'cleanup'>): Promise<Store>;
}

type Setup = Pick<Surroundings, 'say' | 'mayInstall'> & { readonly serverProgram: string };

const PG_BOSS_VERSION = '12.40.0';
const BULLMQ_VERSION = '6.9.0';

const SYSTEMS: Readonly<Record<string, (setup: Setup) => System | Promise<System | undefined>>> = {
  'zkl-3': (setup) => zkl('zkl, 3 servers', 3, setup),
  'zkl-1': (setup) => zkl('zkl, 1 server', 1, setup),
  bullmq: bullMq,
  'pg-boss': pgBoss,
};

/** The values of `--systems`. */
export const SYSTEM_IDS: readonly string[] = Object.keys(SYSTEMS);

/** Those of the systems that can run on this machine. Prints their versions, or what is missing. */
export async function findSystems(ids: readonly string[], setup: Setup): Promise<System[]> {
  const systems: (System | undefined)[] = [];
  for (const id of ids) systems.push(await SYSTEMS[id]!(setup));
  return systems.filter((system) => system !== undefined);
}

function zkl(name: string, servers: number, { serverProgram }: Setup): System {
  return {
    name,
    library: 'zkl',
    warmupMs: 8_000,
    checkPeriodMs: 2_500,
    lanes: 3,
    async startStore({ cleanup }) {
      const cluster = await Cluster.start(zklServers(serverProgram), servers);
      cleanup.defer(() => cluster[Symbol.asyncDispose]());
      return {
        ports: (await cluster.endpoints()).map((endpoint) => Number(endpoint.split(':')[1])),
        kill: async () => cluster.signal(await cluster.leader(), 'SIGKILL'),
        restart: () => cluster.startServers().then(() => cluster.ready()),
      };
    },
  };
}

async function bullMq(setup: Setup): Promise<System | undefined> {
  if (findProgram('redis-server') === undefined) return void setup.say('redis-server is not installed: left out');
  if (!(await npmClient('ioredis', '5.9.2', setup)) || !(await npmClient('bullmq', BULLMQ_VERSION, setup)))
    return undefined;
  setup.say(`BullMQ ${BULLMQ_VERSION} on Redis ${/v=(\S+)/.exec(run('redis-server', ['--version']).words)?.[1]}`);
  const flags = ['--appendonly', 'yes', '--appendfsync', 'everysec', '--maxmemory-policy', 'noeviction'];
  return {
    name: 'BullMQ',
    library: 'bullmq',
    warmupMs: 8_000,
    checkPeriodMs: 30_000,
    lanes: 5,
    startStore: async (place) => storeOf(await startRedis(flags, place)),
  };
}

async function pgBoss(setup: Setup): Promise<System | undefined> {
  const version = findPostgres();
  if (version === undefined) return void setup.say('postgresql is not installed: left out');
  if (!(await npmClient('pg-boss', PG_BOSS_VERSION, setup))) return undefined;
  setup.say(`pg-boss ${PG_BOSS_VERSION} on Postgres ${version}`);
  return {
    name: 'pg-boss',
    library: 'pg-boss',
    // It reads new schedules every 30 s.
    warmupMs: 35_000,
    checkPeriodMs: 60_000,
    lanes: 8,
    startStore: async (place) => storeOf(await startPostgres(version, place)),
  };
}

function storeOf(server: StoreServer): Store {
  return { ports: [server.port], kill: () => server.kill(), restart: () => server.start() };
}
