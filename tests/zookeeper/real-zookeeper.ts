// Real ZooKeeper servers from Debian's `libzookeeper-java`, as processes that listen on loopback.
import { spawn, spawnSync, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readdirSync, rmSync, statSync } from 'node:fs';
import { mkdir, writeFile } from 'node:fs/promises';
import { connect } from 'node:net';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { temporaryDirectory, type Cleanup } from '../support/cleanup.ts';
import { freePort } from '../support/ports.ts';
import { until } from '../support/until.ts';

/** The path of ZooKeeper's JAR file, whose manifest lists the libraries that it needs. */
export const ZOOKEEPER_JAR = '/usr/share/java/zookeeper.jar';
export const hasZooKeeper = existsSync(ZOOKEEPER_JAR) && spawnSync('which', ['java']).status === 0;

const CURATOR_JARS = ['curator-recipes', 'curator-framework', 'curator-client', 'guava'].map(
  (name) => `/usr/share/java/${name}.jar`,
);
export const CURATOR_CLASS_PATH = [ZOOKEEPER_JAR, ...CURATOR_JARS].join(':');
export const hasCurator = hasZooKeeper && CURATOR_JARS.every(existsSync);

/** A short-lived JVM needs neither the optimizing compiler nor a concurrent garbage collector. */
export const JAVA_FLAGS = ['-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC', '-XX:-UsePerfData'];

/** Without an SLF4J binding, a server that cannot start exits without giving the reason. */
const SERVER_CLASS_PATH = `${ZOOKEEPER_JAR}:/usr/share/java/slf4j-simple.jar`;
const SERVER_PROPERTIES = ['-Dzookeeper.jmx.log4j.disable=true', '-Dorg.slf4j.simpleLogger.defaultLogLevel=error'];

const POLL_MS = 50;
const WORD_TIMEOUT_MS = 2_000;

export interface RealZooKeeperOptions {
  /** The number of servers. Default 1, which is a standalone server. */
  readonly size?: number;
  /** Settings of `zoo.cfg`. ZooKeeper turns unknown ones into the property `zookeeper.<name>`. */
  readonly config?: Readonly<Record<string, string | number | boolean>>;
  /** The client port of each server. Default: reserved ports. */
  readonly ports?: readonly number[];
}

/** Starts a standalone server or an ensemble that `cleanup` kills, and waits until all serve. */
export async function startZooKeeper(cleanup: Cleanup, options: RealZooKeeperOptions = {}): Promise<RealZooKeeper> {
  const { size = 1, config } = options;
  const directory = await temporaryDirectory(cleanup);
  const ports = options.ports ?? (await Promise.all(Array.from({ length: size }, freePort)));
  const zookeeper = new RealZooKeeper(directory, ports);
  cleanup.add(() => zookeeper.kill());
  const quorum: Record<string, string> = {};
  for (const id of ports.length > 1 ? zookeeper.ids : []) {
    quorum[`server.${id}`] = `127.0.0.1:${await freePort()}:${await freePort()}`;
  }
  for (const id of zookeeper.ids) {
    const settings = {
      tickTime: 2_000,
      initLimit: 30,
      syncLimit: 30,
      maxClientCnxns: 0,
      forceSync: 'no',
      // The preallocated size of a log file, in KiB. The default is 64 MiB.
      preAllocSize: 64,
      extendedTypesEnabled: true,
      '4lw.commands.whitelist': '*',
      ...quorum,
      ...config,
      'admin.enableServer': false,
      dataDir: zookeeper.dataDir(id),
      clientPortAddress: '127.0.0.1',
      clientPort: zookeeper.port(id),
    };
    await mkdir(zookeeper.dataDir(id));
    await writeFile(join(zookeeper.dataDir(id), 'myid'), `${id}\n`);
    await writeFile(
      `${zookeeper.dataDir(id)}.cfg`,
      Object.entries(settings).map(([name, value]) => `${name}=${value}\n`),
    );
  }
  await zookeeper.start();
  return zookeeper;
}

/** The servers of one ensemble, with the ids 1 to n. They keep their ports and data on restart. */
export class RealZooKeeper {
  readonly ids: readonly number[];
  readonly #directory: string;
  readonly #ports: readonly number[];
  readonly #processes = new Map<number, { readonly child: ChildProcess; output: string }>();

  constructor(directory: string, ports: readonly number[]) {
    this.ids = ports.map((_, at) => at + 1);
    this.#directory = directory;
    this.#ports = ports;
  }

  get connectString(): string {
    return this.#ports.map((port) => `127.0.0.1:${port}`).join(',');
  }

  port(id = 1): number {
    return this.#ports[id - 1]!;
  }

  dataDir(id = 1): string {
    return join(this.#directory, String(id));
  }

  /** Starts these servers unless they are running, and waits until they serve. Default: all. */
  async start(ids = this.ids): Promise<void> {
    for (const id of ids) if (!this.#processes.has(id)) this.#spawn(id);
    for (const id of ids) await until(`ZooKeeper ${id} to serve`, () => this.#pollMode(id));
  }

  /** Sends a signal to these servers, and waits until they have exited. Default: SIGKILL to all. */
  async kill(ids = this.ids, signal: NodeJS.Signals = 'SIGKILL'): Promise<void> {
    const children = ids.flatMap((id) => this.#processes.get(id)?.child ?? []);
    for (const id of ids) this.#processes.delete(id);
    await Promise.all(children.filter((child) => child.kill(signal)).map((child) => once(child, 'exit')));
  }

  /** Waits for a leader, and resolves with its id. A standalone server counts as the leader. */
  untilLeader(): Promise<number> {
    return until('a ZooKeeper leader', async () => {
      for (const id of this.#processes.keys()) {
        const mode = await this.#pollMode(id);
        if (mode === 'leader' || mode === 'standalone') return id;
      }
      return undefined;
    });
  }

  #spawn(id: number): void {
    removeEmptyLogs(this.dataDir(id));
    const main = `org.apache.zookeeper.server.${this.ids.length > 1 ? 'quorum.QuorumPeerMain' : 'ZooKeeperServerMain'}`;
    const args = [...JAVA_FLAGS, ...SERVER_PROPERTIES, '-cp', SERVER_CLASS_PATH, main];
    const child = spawn('java', [...args, `${this.dataDir(id)}.cfg`], { stdio: ['ignore', 'pipe', 'pipe'] });
    const running = { child, output: '' };
    for (const stream of [child.stdout, child.stderr]) stream.on('data', (text) => (running.output += String(text)));
    this.#processes.set(id, running);
  }

  async #pollMode(id: number): Promise<string | undefined> {
    const { child, output } = this.#processes.get(id)!;
    if (child.exitCode !== null) throw new Error(`ZooKeeper ${id} exited with code ${child.exitCode}:\n${output}`);
    const mode = /^Mode: (\w+)$/m.exec(await fourLetterWord(this.port(id), 'srvr'))?.[1];
    if (mode === undefined) await delay(POLL_MS);
    return mode;
  }
}

/**
 * A server that is killed between creating a log file and writing its header leaves an empty file,
 * with which ZooKeeper 3.8.0 does not start (ZOOKEEPER-2332). The file has no transaction to lose.
 */
function removeEmptyLogs(dataDir: string): void {
  const directory = join(dataDir, 'version-2');
  if (!existsSync(directory)) return;
  for (const name of readdirSync(directory)) {
    const path = join(directory, name);
    if (name.startsWith('log.') && statSync(path).size === 0) rmSync(path);
  }
}

/** Sends a four-letter word to a port on loopback. The response is empty if nothing listens. */
export function fourLetterWord(port: number, word: string): Promise<string> {
  return new Promise((resolve) => {
    let response = '';
    const socket = connect(port, '127.0.0.1', () => socket.write(word));
    socket.setTimeout(WORD_TIMEOUT_MS, () => socket.destroy());
    socket.on('data', (bytes) => (response += bytes.toString()));
    socket.on('error', () => undefined);
    socket.on('close', () => resolve(response));
  });
}
