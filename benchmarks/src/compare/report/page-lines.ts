import { spreadOfMetric, type Results } from '../results.ts';
import { LIGHT_RATE } from '../rows/load-rows.ts';
import { fullSettings } from '../settings.ts';

/** The titles of the page's plots, by file name. */
export const PLOTS = {
  writes: 'Write throughput (higher is better)',
  latency: 'Write latency (lower is better)',
  failover: 'Failover (lower is better)',
  memory: 'Resident memory (lower is better)',
} as const;

/** One line of the page's table. */
export interface PageLine {
  readonly row: string;
  readonly metric: string;
  readonly label: string;
  readonly unit: string;
  /** The plot that also shows this line. */
  readonly plot: string | undefined;
}

/** The lines of the page for which the run has a figure. */
export function pageLines(results: Results): PageLine[] {
  const count = (value: number): string => value.toLocaleString('en');
  // The file of an earlier run may lack the newer settings.
  const { znodes, valueBytes, entries, sessions, watchers, instances, ephemerals } = {
    ...fullSettings,
    ...results.settings,
  };
  const tailRate = Math.round((spreadOfMetric(results, 'tail', 'zkl', 'rate')?.max ?? 0) / 100) * 100;
  const lines: [row: string, metric: string, label: string, unit: string, plot?: keyof typeof PLOTS][] = [
    ['writes-64', 'rate', 'One client, 64 in flight', 'writes/s', 'writes'],
    ['writes-256', 'rate', 'One client, 256 in flight', 'writes/s', 'writes'],
    ['writes-256-tls', 'rate', '256 in flight, mutual TLS and 1,000 grants', 'writes/s', 'writes'],
    ['writes-1024', 'rate', 'One client, 1,024 in flight', 'writes/s', 'writes'],
    ['clients-256', 'rate', '256 clients with a connection each', 'writes/s', 'writes'],
    ['flood-bulk', 'rate', 'A flood: 32 clients, each with four 1 MB values in flight', 'writes/s'],
    ['reads-linearizable-256', 'rate', 'Linearizable reads, 256 in flight', 'reads/s'],
    ['reads-local-256', 'rate', 'Local reads, 256 in flight', 'reads/s'],
    ['foreign-set-64', 'rate', 'Unary gRPC from grpc-go, 64 in flight', 'writes/s'],
    ['foreign-set-256', 'rate', 'Unary gRPC from grpc-go, 256 in flight', 'writes/s'],
    ['foreign-get-256', 'rate', 'Unary gRPC from grpc-go, linearizable, 256 in flight', 'reads/s'],
    ['writes-1', 'p50', 'One write at a time, p50', 'ms', 'latency'],
    ['writes-1-floor', 'p50', 'Its floor in Node.js: sockets and disk alone, p50', 'ms'],
    ['writes-1', 'p99', 'One write at a time, p99', 'ms', 'latency'],
    ['writes-1-busy', 'p50', 'One write at a time beside two busy loops, p50', 'ms', 'latency'],
    ['writes-cold', 'p50', `${LIGHT_RATE} writes/s on new servers, p50`, 'ms'],
    ['writes-cold', 'p99', `${LIGHT_RATE} writes/s on new servers, p99`, 'ms'],
    ['writes-light', 'p50', `${LIGHT_RATE} writes/s on warm servers, p50`, 'ms'],
    ['writes-light', 'p99', `${LIGHT_RATE} writes/s on warm servers, p99`, 'ms'],
    ['flood', 'p50', 'A small write beside the flood, p50', 'ms'],
    ['tail', 'p99', `A steady ${count(tailRate)} writes/s, p99`, 'ms'],
    ['watches', 'p50', `A change reaches ${count(watchers)} watchers, p50`, 'ms'],
    ['failover-kill', 'median', 'Leader killed, longest pause in writes', 'ms', 'failover'],
    ['failover-kill', 'slowestWrite', 'Leader killed, slowest write', 'ms', 'failover'],
    ['failover-freeze', 'median', 'Leader frozen, longest pause in writes', 'ms', 'failover'],
    ['deploy', 'longestWait', `A deploy of ${count(instances)} instances, slowest unrelated write`, 'ms'],
    ['deploy', 'elections', 'That deploy', 'elections'],
    ['expiry', 'longestWait', `${count(ephemerals)} ephemerals expire, slowest unrelated write`, 'ms'],
    ['expiry', 'elections', 'That expiry', 'elections'],
    ['restart', 'allMs', `Restart of all servers after ${count(entries)} writes`, 'ms'],
    ['memory', 'residentMb', `Memory of a server with ${count(znodes)} znodes of ${valueBytes} bytes`, 'MB', 'memory'],
    ['idle', 'kbEach', `Cluster memory per idle session, with ${count(sessions)} sessions`, 'KB', 'memory'],
    ['idle', 'cpuPercent', `CPU for ${count(sessions)} idle sessions`, '% of a core'],
  ];
  return lines
    .map(([row, metric, label, unit, plot]) => ({ row, metric, label, unit, plot }))
    .filter(({ row }) => results.rounds.some((round) => row in round));
}
