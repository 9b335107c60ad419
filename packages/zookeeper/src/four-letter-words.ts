// ZooKeeper's four-letter words. Monitoring tools parse these texts, so they follow ZooKeeper's.
import type { Zxid } from '@zkl/wire';
import type { HostStatus } from './host-interface.ts';
import type { Counters } from './stats.ts';

/** The words that are served. */
export const WORDS = ['ruok', 'isro', 'srvr', 'stat', 'mntr', 'conf', 'envi'] as const;
export type Word = (typeof WORDS)[number];

/** What the responses are made of. */
export interface WordSource {
  readonly isServing: boolean;
  readonly appliedZxid: Zxid;
  readonly counters: Counters;
  readonly watches: number;
  /** Undefined if the client lacks the right `observe`. */
  status(): HostStatus | undefined;
  load(): { readonly connections: number; readonly outstanding: number };
}

/** Returns the response to a word. */
export function wordResponse(word: Word, source: WordSource): string {
  if (word === 'ruok') return 'imok';
  if (word === 'isro') return source.isServing ? 'rw' : 'null';
  const status = source.status();
  if (status === undefined) return `${word} is not executed because it is not in the whitelist.\n`;
  if (word === 'envi') return `Environment:\nzookeeper.version=${versionOf(status)}\n`;
  if (!source.isServing) return 'This ZooKeeper instance is not currently serving requests\n';
  const lines = word === 'conf' ? conf(status) : word === 'mntr' ? mntr(status, source) : srvr(word, status, source);
  return `${lines.join('\n')}\n`;
}

/** Tools need a build date in this place. It is that of ZooKeeper 3.8.0. */
function versionOf({ version }: HostStatus): string {
  return `3.8.0-zkl-${version}, built on 2022-02-25 08:49 UTC`;
}

function conf(status: HostStatus): string[] {
  return [
    `clientPort=${status.clientPort}`,
    // zkl has no ticks. ZooKeeper's shortest session timeout is two of them.
    `tickTime=${Math.ceil(status.sessionTimeoutMsMin / 2)}`,
    `minSessionTimeout=${status.sessionTimeoutMsMin}`,
    `maxSessionTimeout=${status.sessionTimeoutMsMax}`,
    `serverId=${status.serverId}`,
  ];
}

function mntr(status: HostStatus, source: WordSource): string[] {
  const { latency, framesReceived, framesSent } = source.counters;
  const { connections, outstanding } = source.load();
  return Object.entries({
    version: versionOf(status),
    server_state: status.mode,
    uptime: Math.round(status.uptimeMs),
    avg_latency: latency.average,
    max_latency: latency.max,
    min_latency: latency.min,
    packets_received: framesReceived,
    packets_sent: framesSent,
    num_alive_connections: connections,
    outstanding_requests: outstanding,
    znode_count: status.znodes,
    watch_count: source.watches,
    ephemerals_count: status.ephemerals,
    approximate_data_size: status.dataBytes,
    ...(status.mode === 'leader' && { followers: status.followers, synced_followers: status.syncedFollowers }),
  }).map(([name, value]) => `zk_${name}\t${value}`);
}

function srvr(word: Word, status: HostStatus, source: WordSource): string[] {
  const { latency, framesReceived, framesSent } = source.counters;
  const { connections, outstanding } = source.load();
  const { epoch, counter } = source.appliedZxid;
  return [
    `Zookeeper version: ${versionOf(status)}`,
    ...(word === 'stat' ? ['Clients:', ''] : []),
    `Latency min/avg/max: ${latency.min}/${latency.average}/${latency.max}`,
    `Received: ${framesReceived}`,
    `Sent: ${framesSent}`,
    `Connections: ${connections}`,
    `Outstanding: ${outstanding}`,
    `Zxid: 0x${((BigInt(epoch) << 32n) | BigInt(counter)).toString(16)}`,
    `Mode: ${status.mode}`,
    `Node count: ${status.znodes}`,
  ];
}
