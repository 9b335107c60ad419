import { join, resolve } from 'node:path';
import { DEVELOPMENT_VARIABLE } from '@zkl/server/internal/command-line';
import type { ClusterFile, ClusterFileMember } from '../state/cluster-file.ts';
import { tlsArgs } from '../config/cluster-tls.ts';

/** One server of a local cluster, as recorded in the cluster file. */
export interface ClusterMember {
  readonly id: number;
  /** `host:port`: for clients and for the other servers. */
  readonly address: string;
  /** Absolute. */
  readonly dataFolder: string;
  /** Absolute; the server's log, one JSON object a line. */
  readonly logFile: string;
  /**
   * The most recently started process, which may have died since. Undefined if the server was
   * stopped or killed through this module.
   */
  readonly pid: number | undefined;
}

/** `host:port`, with an IPv6 host in brackets. */
export function addressOf({ host, port }: Pick<ClusterFileMember, 'host' | 'port'>): string {
  return host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`;
}

export function toMember(directory: string, member: ClusterFileMember): ClusterMember {
  return {
    id: member.id,
    address: addressOf(member),
    dataFolder: resolve(directory, member.dataFolder),
    logFile: resolve(directory, member.logFile),
    pid: member.process?.pid,
  };
}

/** The members of a new cluster: ids from 1, a port each. */
export function newMembers(host: string, ports: readonly number[]): ClusterFileMember[] {
  return ports.map((port, index) => newMember(index + 1, host, port));
}

export function newMember(id: number, host: string, port: number): ClusterFileMember {
  return { id, host, port, dataFolder: `server-${id}`, logFile: `server-${id}.log`, process: null };
}

/**
 * The flags of `zkl-server` for one member.
 *
 * @param isNew - True if no server of this cluster has data yet. Every server may then vote with an
 *   empty data directory, in whatever order they start. Later, an empty directory means lost data,
 *   and that server must not vote until it has caught up.
 */
export function serverArgs(
  directory: string,
  cluster: ClusterFile,
  member: ClusterFileMember,
  isNew: boolean,
): string[] {
  // Until the log has a member list, all servers must be given the same ids, so a joining server is
  // left out. Afterwards `--members` only supplies addresses that have changed.
  const joined = cluster.members.filter(({ isJoining }) => isJoining !== true);
  const members = joined.map((other) => `${other.id}=${addressOf(other)}`).join(',');
  const state = isNew && member.isJoining !== true ? 'always' : cluster.isResized && 'existing';
  return [
    ...(cluster.configFile === null ? [] : ['--config', cluster.configFile]),
    ...['--server-id', String(member.id)],
    ...['--cluster-id', cluster.clusterId],
    ...['--members', members],
    ...['--data-folder', join(resolve(directory), member.dataFolder)],
    ...['--log-format', 'json'],
    ...tlsArgs(directory, cluster, member.id),
    ...(cluster.zookeeper ? ['--zookeeper-enabled'] : []),
    ...(member.isJoining ? ['--advertise', addressOf(member)] : []),
    ...(state ? ['--initial-cluster-state', state] : []),
  ];
}

/**
 * The environment for a server: that of this process, without the `ZKL_` variables. Those are the
 * user's terminal settings, and would make the cluster behave differently depending on who starts
 * it. Use `--config` to configure the servers.
 */
export function serverEnvironment(extra: Readonly<Record<string, string>> = {}): NodeJS.ProcessEnv {
  const inherited = Object.entries(process.env).filter(([name]) => !name.startsWith('ZKL_'));
  return { ...Object.fromEntries(inherited), [DEVELOPMENT_VARIABLE]: '1', ...extra };
}
