import { randomBytes } from 'node:crypto';
import { existsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import type { Member } from '@zkl/client-sdk';
import { type ClusterFile, type ClusterFileMember } from './state/cluster-file.ts';
import { requireClusterSize } from './cluster-size.ts';
import { ClusterState, type Origin, runningMembers } from './state/cluster-state.ts';
import { withTls } from './config/cluster-tls.ts';
import { checkAdminAddress, chooseConfigFile, rememberedHint } from './config/config-file.ts';
import { ClusterError } from './errors.ts';
import { identifyDirectory, isSamePlace } from './state/directory-identity.ts';
import { addressOf, newMembers } from './members/cluster-member-args.ts';
import { ensurePeerSecret, isSecretConfigured } from './config/peer-secret.ts';
import { findFreePorts, isPortFree } from './free-ports.ts';
import { ProcessCluster, type ServerArgs } from './process-cluster.ts';
import { prepareRollback } from './roll-back-start.ts';
import { waitUntil, type WaitingOptions } from './wait-until.ts';

/** Options of {@link startProcessCluster}. */
export interface ProcessClusterOptions extends WaitingOptions {
  /** Number of servers, 1 to 15. Default: the size of the cluster in the directory, or else 3. */
  readonly size?: number | undefined;
  /** The directory for data, logs and `cluster.json`. It is created if necessary. */
  readonly folder: string;
  /**
   * The address that the servers listen on. Default `127.0.0.1`. Beyond loopback, they need
   * `policy`, or `requirePolicy: false` in `configFile`.
   */
  readonly host?: string | undefined;
  /**
   * Port of server 1; the others use the next ports. Default: the cluster's previous ports, or else
   * any free ports.
   */
  readonly portBase?: number | undefined;
  /**
   * A configuration file for all servers, or `/dev/null` for none. The id, members and data
   * directory override it. Default: the file of the last successful start.
   */
  readonly configFile?: string | undefined;
  /**
   * Require TLS, with certificates generated in the directory: see {@link ProcessCluster.tls}. Once
   * enabled, TLS stays enabled on later starts. Default: false.
   */
  readonly tls?: boolean | undefined;
  /** With `tls`: enforce `policy.yaml` in the directory, and create that file if it is missing. */
  readonly policy?: boolean | undefined;
  /** Also serve ZooKeeper clients. This stays enabled on later starts. Default: false. */
  readonly zookeeper?: boolean | undefined;
  /**
   * Extra environment variables for the servers. They also inherit this process's variables, except
   * those that start with `ZKL_`.
   */
  readonly environment?: Readonly<Record<string, string>> | undefined;
  /**
   * Extra `zkl-server` flags, for all servers or per server. If a flag appears twice, the last one
   * wins. They apply only to servers started through the returned object.
   */
  readonly serverArgs?: ServerArgs | undefined;
  /**
   * A JavaScript file to run instead of the installed `zkl-server`, such as a custom build. It
   * applies only to servers started through the returned object.
   */
  readonly serverProgram?: string | undefined;
}

/**
 * Another process may take a free port before the server binds it. The start is then retried with
 * other ports, up to this many attempts in total.
 */
const PORT_ATTEMPTS_MAX = 3;

/**
 * Starts a cluster of server processes, and waits until all of them are serving (default timeout:
 * 60 s). If the directory contains a stopped cluster, that cluster is restarted with its data. A
 * copy of another cluster's directory becomes an independent cluster. If the start fails, the
 * servers that were started are stopped, and the previous settings are restored.
 *
 * @throws ClusterError CLUSTER_RUNNING, SIZE_MISMATCH, PORT_IN_USE, NO_FREE_PORT, SERVER_EXITED,
 *   DEADLINE_EXCEEDED, CLUSTER_FILE_INVALID, INVALID_OPTION.
 */
export async function startProcessCluster(options: ProcessClusterOptions): Promise<ProcessCluster> {
  checkOptions(options);
  for (let attempt = 1; ; attempt += 1) {
    let undo: (() => Promise<void>) | undefined;
    const state = await ClusterState.create(options.folder, async (existing, origin) => {
      const zookeeper = options.zookeeper === true || existing?.zookeeper === true;
      const file = { ...(await plan(options, existing, origin)), ...(zookeeper && { zookeeper }) };
      // Flags and variables override the file.
      if (options.serverArgs === undefined && options.environment?.ZKL_ADMIN_ADDRESS === undefined)
        await checkAdminAddress(file).catch((error: unknown) => {
          throw withConfigHint(error, options, file);
        });
      undo = await prepareRollback(options.folder);
      const hasTls = options.tls === true || existing?.tls !== undefined;
      const kept = { ...file, ...(existing?.policyFile !== undefined && { policyFile: existing.policyFile }) };
      const planned = hasTls ? await withTls(options.folder, kept, options.policy === true) : file;
      // The log of a resized copy lists the original's addresses, which its servers will dial.
      await ensurePeerSecret(options.folder, planned, origin !== undefined && planned.isResized === true);
      return planned;
    });
    const cluster = new ProcessCluster(state, { ...options, owned: true });
    try {
      await cluster.spawn();
      const waiting = { timeoutMs: options.timeoutMs ?? 60_000, signal: options.signal };
      await cluster.serving(undefined, waiting);
      if (cluster.isResized) await waitUntil(() => hasOwnAddresses(cluster), { what: 'the new addresses', ...waiting });
      return cluster;
    } catch (error) {
      await cluster[Symbol.asyncDispose]();
      await undo?.();
      const portTaken = error instanceof ClusterError && error.code === 'PORT_IN_USE';
      if (!portTaken || options.portBase !== undefined || attempt === PORT_ATTEMPTS_MAX)
        throw withConfigHint(error, options, state.file);
    }
  }
}

/** Adds to the error of a start whether the next one will use the same configuration file. */
function withConfigHint(error: unknown, options: ProcessClusterOptions, { configFile }: ClusterFile): unknown {
  if (!(error instanceof ClusterError) || configFile === null) return error;
  const more =
    options.configFile === undefined ? rememberedHint(configFile) : 'The options of a failed start are not remembered.';
  return new ClusterError(error.code, error.message, `${error.hint.replace(/\.$/, '')}. ${more}`, { cause: error });
}

/**
 * Opens a local cluster that was started before, running or not.
 *
 * @throws ClusterError NO_CLUSTER, CLUSTER_FILE_INVALID.
 */
export async function openProcessCluster(directory: string): Promise<ProcessCluster> {
  return new ProcessCluster(await ClusterState.open(directory), { owned: false });
}

/** Clients follow the member list, so it must not lead them to ports that the servers have left. */
async function hasOwnAddresses(cluster: ProcessCluster): Promise<true | undefined> {
  const isOwn = ({ serverId, address }: Member): boolean =>
    cluster.members.every((member) => member.id !== serverId || member.address === address);
  return (await cluster.status()).every(({ memberList }) => memberList?.members.every(isOwn)) || undefined;
}

function checkOptions({ size = 1, portBase = 1, folder: directory }: ProcessClusterOptions): void {
  if (directory === '')
    throw new ClusterError(
      'INVALID_OPTION',
      'the path of the cluster directory is empty',
      'Specify a path, such as .zkl.',
    );
  requireClusterSize(size);
  if (!Number.isInteger(portBase) || portBase < 1 || portBase + size - 1 > 65_535) {
    const hint = 'Use a port of 1024 or higher, such as 7001.';
    throw new ClusterError(
      'INVALID_OPTION',
      `the ${size} ports starting at ${portBase} must all be between 1 and 65535`,
      hint,
    );
  }
}

async function plan(
  options: ProcessClusterOptions,
  existing: ClusterFile | undefined,
  origin: Origin | undefined,
): Promise<ClusterFile> {
  const configFile = chooseConfigFile(options.configFile, existing);
  if (!existing) return newCluster(options, configFile);
  const running = await runningMembers(existing);
  if (running.length > 0) {
    const what = `a cluster is already running in ${resolve(options.folder)} (${running.length} of ${existing.members.length} servers)`;
    throw new ClusterError(
      'CLUSTER_RUNNING',
      what,
      running.length < existing.members.length
        ? 'Start its other servers with `zkl cluster restart`, or stop it with `zkl cluster stop`.'
        : 'Use it, stop it with `zkl cluster stop`, or choose another --data-dir.',
    );
  }
  // A failed start leaves a cluster file but no data, so it is safe to start over with new options.
  if (!existing.members.some(({ dataFolder }) => existsSync(join(options.folder, dataFolder))))
    return newCluster(options, configFile);
  if (options.size !== undefined && options.size !== existing.members.length) {
    const what = `${resolve(options.folder)} holds the data of a cluster of ${existing.members.length} servers, not ${options.size}`;
    const hint = `Start it without --size and run \`zkl cluster resize ${options.size}\`, remove it with \`zkl cluster destroy\`, or choose another --data-dir.`;
    throw new ClusterError('SIZE_MISMATCH', what, hint);
  }
  const members = origin
    ? await settleCopiedPorts(options, existing, origin)
    : await settlePorts(options, existing.members);
  const planned = { ...existing, configFile, members };
  if (existing.isResized) await checkMove(existing, planned, origin);
  return planned;
}

/** Refuses the changes of address that servers with a member list in their log cannot make. */
async function checkMove(before: ClusterFile, planned: ClusterFile, origin: Origin | undefined): Promise<void> {
  if (origin !== undefined && (await isSecretConfigured(planned))) {
    throw new ClusterError(
      'CLUSTER_COPIED',
      `this copy of the resized cluster in ${origin.path} has the original's peer secret, and would connect to its servers`,
      'Start it with a --config file that sets no peer secret.',
    );
  }
  const taken = planned.members.find(({ id, port }) =>
    before.members.some((old) => old.port === port && old.id !== id),
  );
  if (taken === undefined) return;
  const what = `server ${taken.id} cannot move to ${addressOf(taken)}, which the member list has for another server`;
  throw new ClusterError('INVALID_OPTION', what, 'Choose a --port-base whose ports the cluster has not been using.');
}

async function newCluster(options: ProcessClusterOptions, configFile: string | null): Promise<ClusterFile> {
  const { size = 3, host = '127.0.0.1', portBase } = options;
  const ports =
    portBase === undefined
      ? await findFreePorts(host, size)
      : Array.from({ length: size }, (_, index) => portBase + index);
  if (portBase !== undefined) await Promise.all(ports.map((port) => requireFree(host, port)));
  return {
    format: 1,
    clusterId: `local-${randomBytes(4).toString('hex')}`,
    createdAt: new Date().toISOString(),
    configFile,
    members: newMembers(host, ports),
  };
}

/**
 * A restarted cluster keeps its ports, except those that another process has taken. Changing a port
 * is safe, because servers are identified by id and not by address.
 */
async function settlePorts(
  options: ProcessClusterOptions,
  members: readonly ClusterFileMember[],
): Promise<ClusterFileMember[]> {
  const stopped = members.map((member) => ({ ...member, process: null }));
  const { portBase } = options;
  if (portBase !== undefined) {
    const moved = stopped.map((member, index) => ({ ...member, port: portBase + index }));
    await Promise.all(moved.map(({ host, port }) => requireFree(host, port)));
    return moved;
  }
  const free = await Promise.all(stopped.map(({ host, port }) => isPortFree(host, port)));
  const taken = stopped.filter((_, index) => !free[index]);
  const fresh = await findFreePorts(members[0]?.host ?? '127.0.0.1', taken.length);
  return stopped.map((member) => {
    const index = taken.indexOf(member);
    return index < 0 ? member : { ...member, port: fresh[index] ?? member.port };
  });
}

/**
 * Gives a copied cluster entirely new ports. Its data has the same cluster identity as the
 * original's, so their servers must never connect to each other. The old ports are kept only if the
 * directory appears to be the original after all, and none of the original's servers is running.
 */
async function settleCopiedPorts(
  options: ProcessClusterOptions,
  { folder: directory, members }: ClusterFile,
  { pids }: Origin,
): Promise<ClusterFileMember[]> {
  if (options.portBase !== undefined) return settlePorts(options, members);
  const isBack =
    pids.length === 0 && directory !== undefined && isSamePlace(directory, await identifyDirectory(options.folder));
  const free = await Promise.all(members.map(({ host, port }) => isPortFree(host, port)));
  if (isBack && free.every(Boolean)) return [...members];
  const old = members.map(({ port }) => port);
  const fresh = await findFreePorts(members[0]?.host ?? '127.0.0.1', members.length, old);
  return members.map((member, index) => ({ ...member, port: fresh[index] ?? member.port }));
}

async function requireFree(host: string, port: number): Promise<void> {
  if (await isPortFree(host, port)) return;
  const hint = 'Stop the process that is using it, or choose other ports with --port-base.';
  throw new ClusterError('PORT_IN_USE', `port ${port} on ${host} is in use, or this user may not listen on it`, hint);
}
