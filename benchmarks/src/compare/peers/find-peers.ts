import { createHash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { mkdir, readdir, readFile } from 'node:fs/promises';
import { delimiter, join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { JavaHome } from '../systems/zookeeper.ts';
import type { Launch, SystemName } from '../systems/system.ts';
import { findProgram, installPackages, run, unpackPackage, type Package, type Say } from './packages.ts';

type ZooKeeper = JavaHome & { readonly load: Launch; readonly version: string };

/** What is there to compare with; undefined what is not. */
export interface Peers {
  readonly etcd: { readonly server: string; readonly version: string } | undefined;
  readonly zookeeper: ZooKeeper | undefined;
  /** The generator on grpc-go, for etcd and for zkl. */
  readonly grpcLoad: Launch | undefined;
  /** For each peer that is undefined, a sentence that gives the cause. */
  readonly leftOut: ReadonlyMap<SystemName, string>;
}

/** Which peers to use. */
export interface PeerOptions {
  readonly install: boolean;
  /** The server's program. Default: the one on `PATH`, or Debian's. */
  readonly etcd?: string | undefined;
  /** The class path of the server and the client. Default: Debian's. */
  readonly zookeeper?: string | undefined;
}

const FOREIGN = fileURLToPath(new URL('../../../foreign/', import.meta.url));
const CACHE = fileURLToPath(new URL('../../../node_modules/.cache/peers/', import.meta.url));
const ZOOKEEPER_JAR = '/usr/share/java/zookeeper.jar';
const NO_LOGGER_JAR = '/usr/share/java/slf4j-nop.jar';
const GO_SOURCES = '/usr/share/gocode';

/**
 * Finds the peers and builds their generators, and installs from Debian's packages what is missing.
 * A peer that is still unavailable is left out, with its cause.
 *
 * @throws Error if a peer that the options name is unavailable.
 */
export async function findPeers(say: Say, options: PeerOptions): Promise<Peers> {
  const leftOut = new Map<SystemName, string>();
  const attempt = async <T>(peer: 'etcd' | 'zookeeper', find: () => Promise<T>): Promise<T | undefined> => {
    try {
      return await find();
    } catch (error) {
      if (options[peer] !== undefined) throw error;
      leftOut.set(peer, `${peer} is left out: ${(error as Error).message}`);
      return undefined;
    }
  };
  const grpcLoad = await attempt('etcd', () => buildGrpcLoad(options.install, say));
  const etcd =
    grpcLoad &&
    (await attempt('etcd', async () => {
      const server = options.etcd ?? (await findEtcd(options.install, say));
      return { server, version: etcdVersion(server) };
    }));
  const zookeeper = await attempt('zookeeper', () => buildZooKeeperLoad(options.install, say, options.zookeeper));
  for (const line of leftOut.values()) say(line);
  if (grpcLoad === undefined) say("For the same reason, zkl's rows that use grpc-go are left out.");
  return { etcd, zookeeper, grpcLoad, leftOut };
}

/** @throws Error if the program is not etcd's server. */
export function etcdVersion(program: string): string {
  return askVersion(program, ['--version'], /etcd Version: (\S+)/);
}

function askVersion(program: string, args: readonly string[], pattern: RegExp): string {
  const { words } = run(program, args);
  const version = pattern.exec(words)?.[1];
  if (version === undefined)
    throw new Error(`"${program} ${args.join(' ')}" did not print the peer's version: ${words}`);
  return version;
}

/**
 * The server of etcd, which is unpacked from Debian's package where it is missing.
 *
 * @throws Error that says why it is unavailable.
 */
export async function findEtcd(mayInstall: boolean, say: Say): Promise<string> {
  const unpacked = join(CACHE, 'etcd', 'usr', 'bin', 'etcd');
  const program = findProgram('etcd') ?? unpacked;
  if (!existsSync(program)) await unpackPackage('etcd-server', join(CACHE, 'etcd'), mayInstall, say);
  return program;
}

/** Where a build of these sources belongs: another one for other sources. */
async function buildFolder(
  name: string,
  libraryVersion = '',
): Promise<{ readonly sources: string; readonly folder: string; readonly files: string[] }> {
  const sources = join(FOREIGN, name);
  const files = (await readdir(sources)).sort();
  const hash = createHash('sha256').update(libraryVersion);
  for (const file of files) hash.update(await readFile(join(sources, file)));
  const folder = join(CACHE, `${name}-${hash.digest('hex').slice(0, 12)}`);
  await mkdir(folder, { recursive: true });
  return { sources, folder, files };
}

/** Compiles the generator on grpc-go. @throws Error that says why it is unavailable. */
export async function buildGrpcLoad(mayInstall: boolean, say: Say): Promise<Launch> {
  const { sources, folder } = await buildFolder('grpc-load');
  const program = join(folder, 'grpc-load');
  if (!existsSync(program)) {
    const missing: Package[] = [];
    if (findProgram('go') === undefined) missing.push('golang-go');
    for (const library of ['grpc', 'protobuf'] as const) {
      if (!existsSync(join(GO_SOURCES, 'src/google.golang.org', library))) missing.push(`golang-google-${library}-dev`);
    }
    installPackages(missing, mayInstall, say);
    say('building the generator on grpc-go (once)');
    const environment = { GO111MODULE: 'off', GOPATH: GO_SOURCES, GOFLAGS: '', GOCACHE: join(CACHE, 'go') };
    const built = run('go', ['build', '-o', program, '.'], sources, environment);
    if (!built.ok) throw new Error(`the generator on grpc-go did not build: ${built.words}`);
  }
  return { command: program, args: [] };
}

/** Compiles the generator on ZooKeeper's client. @throws Error that says why it is unavailable. */
export async function buildZooKeeperLoad(mayInstall: boolean, say: Say, givenClassPath?: string): Promise<ZooKeeper> {
  const missing: Package[] = [];
  if (givenClassPath === undefined && !existsSync(ZOOKEEPER_JAR)) missing.push('libzookeeper-java');
  if (findProgram('java') === undefined || findProgram('javac') === undefined) missing.push('default-jdk-headless');
  installPackages(missing, mayInstall, say);
  const java = findProgram('java') ?? 'java';
  // Debian's jar names those that it needs. The compiler runs in another directory.
  const jars = givenClassPath?.split(delimiter) ?? [ZOOKEEPER_JAR, NO_LOGGER_JAR];
  const classPath = jars.map((path) => resolve(path)).join(delimiter);
  const versionArgs = ['-cp', classPath, 'org.apache.zookeeper.version.VersionInfoMain'];
  const version = askVersion(java, versionArgs, /ZooKeeper, version (\S+)/);
  const { sources, folder, files } = await buildFolder('zookeeper-load', version);
  if (!existsSync(join(folder, 'Load.class'))) {
    say('building the generator on the client of ZooKeeper (once)');
    const flags = ['-proc:none', '-implicit:none', '-cp', classPath, '-d', folder];
    const built = run('javac', [...flags, ...files], sources);
    if (!built.ok) throw new Error(`the generator on the client of ZooKeeper did not build: ${built.words}`);
  }
  return { java, classPath, version, load: { command: java, args: ['-cp', `${folder}:${classPath}`, 'Load'] } };
}
