import { createHash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { mkdir, readdir, readFile } from 'node:fs/promises';
import { delimiter, join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { JavaHome } from '../systems/zookeeper.js';
import type { Launch } from '../systems/system.js';
import { findProgram, installPackages, run, unpackPackage, whyNoPackages, type Package, type Say } from './packages.js';

/** What is there to compare with; undefined what is not. */
export interface Peers {
  readonly etcd: { readonly server: string; readonly version: string } | undefined;
  readonly zookeeper: (JavaHome & { readonly load: Launch; readonly version: string }) | undefined;
  /** The generator on grpc-go, for etcd and for zkl. */
  readonly grpcLoad: Launch | undefined;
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
const GRPC_GO = join(GO_SOURCES, 'src/google.golang.org/grpc');

/**
 * Finds the peers and what their generators are built with, and installs from Debian's packages
 * what is missing. What cannot be had is said, and left out.
 *
 * @throws Error if a peer does not report its version.
 */
export async function findPeers(say: Say, options: PeerOptions): Promise<Peers> {
  const missing = missingPackages(options);
  const reason = options.install ? whyNoPackages() : 'it was told not to install anything';
  const mayInstall = reason === undefined;
  if (missing.length > 0) attempt(say, mayInstall, reason, missing.join(', '), () => installPackages(missing, say));
  const etcd = options.etcd ?? (await findEtcd(options.install, say));
  const grpcLoad = await buildGrpcLoad(say);
  const zookeeper = await buildZooKeeperLoad(say, options.zookeeper);
  if (etcd === undefined || grpcLoad === undefined) say('etcd is left out');
  if (zookeeper === undefined) say('ZooKeeper is left out');
  return {
    etcd: etcd === undefined || grpcLoad === undefined ? undefined : { server: etcd, version: etcdVersion(etcd) },
    zookeeper,
    grpcLoad,
  };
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

function missingPackages({ zookeeper }: PeerOptions): Package[] {
  const missing: Package[] = [];
  if (zookeeper === undefined && !existsSync(ZOOKEEPER_JAR)) missing.push('libzookeeper-java');
  if (findProgram('java') === undefined || findProgram('javac') === undefined) missing.push('default-jdk-headless');
  if (findProgram('go') === undefined) missing.push('golang-go');
  if (!existsSync(GRPC_GO)) missing.push('golang-google-grpc-dev');
  return missing;
}

function attempt(say: Say, may: boolean, reason: string | undefined, what: string, install: () => void): void {
  if (!may) return say(`missing: ${what}; ${reason}`);
  try {
    install();
  } catch (error) {
    say((error as Error).message);
  }
}

/** The server of etcd, which is unpacked from Debian's package where it is missing. */
export async function findEtcd(install: boolean, say: Say): Promise<string | undefined> {
  const found = installedEtcd();
  if (found !== undefined) return found;
  const reason = install ? whyNoPackages() : 'it was told not to install anything';
  if (reason === undefined)
    await unpackPackage('etcd-server', join(CACHE, 'etcd'), say).catch((error: Error) => say(error.message));
  else say(`etcd-server is missing, and ${reason}`);
  return installedEtcd();
}

function installedEtcd(): string | undefined {
  const unpacked = join(CACHE, 'etcd', 'usr', 'bin', 'etcd');
  return findProgram('etcd') ?? (existsSync(unpacked) ? unpacked : undefined);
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

/** Compiles the generator on grpc-go. Undefined without Go or that library. */
export async function buildGrpcLoad(say: Say): Promise<Launch | undefined> {
  const go = findProgram('go');
  if (go === undefined || !existsSync(GRPC_GO)) return undefined;
  const { sources, folder } = await buildFolder('grpc-load');
  const program = join(folder, 'grpc-load');
  if (!existsSync(program)) {
    say('building the generator on grpc-go (once)');
    const environment = { GO111MODULE: 'off', GOPATH: GO_SOURCES, GOFLAGS: '', GOCACHE: join(CACHE, 'go') };
    const built = run(go, ['build', '-o', program, '.'], sources, environment);
    if (!built.ok) {
      say(`the generator on grpc-go did not build: ${built.words}`);
      return undefined;
    }
  }
  return { command: program, args: [] };
}

/** Compiles the generator on ZooKeeper's client. Undefined without a JDK or ZooKeeper's jar. */
export async function buildZooKeeperLoad(say: Say, givenClassPath?: string): Promise<Peers['zookeeper']> {
  const [java, javac] = [findProgram('java'), findProgram('javac')];
  if (java === undefined || javac === undefined) return undefined;
  if (givenClassPath === undefined && !existsSync(ZOOKEEPER_JAR)) return undefined;
  // Debian's jar names those that it needs. The compiler runs in another directory.
  const jars = givenClassPath?.split(delimiter) ?? [ZOOKEEPER_JAR, NO_LOGGER_JAR];
  const classPath = jars.map((path) => resolve(path)).join(delimiter);
  const versionArgs = ['-cp', classPath, 'org.apache.zookeeper.version.VersionInfoMain'];
  const version = askVersion(java, versionArgs, /ZooKeeper, version (\S+)/);
  const { sources, folder, files } = await buildFolder('zookeeper-load', version);
  if (!existsSync(join(folder, 'Load.class'))) {
    say('building the generator on the client of ZooKeeper (once)');
    const flags = ['-proc:none', '-implicit:none', '-cp', classPath, '-d', folder];
    const built = run(javac, [...flags, ...files], sources);
    if (!built.ok) {
      say(`the generator on the client of ZooKeeper did not build: ${built.words}`);
      return undefined;
    }
  }
  return { java, classPath, version, load: { command: java, args: ['-cp', `${folder}:${classPath}`, 'Load'] } };
}
