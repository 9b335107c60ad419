import { joinSignals } from '@zkl/client-sdk/internal/signals';

export const PEERS = ['etcd', 'zookeeper'] as const;

/** The products under comparison, which the page shows. */
export const PRODUCTS = ['zkl', ...PEERS] as const;
export type Product = (typeof PRODUCTS)[number];
export const PRODUCT_TITLES: Readonly<Record<Product, string>> = { zkl: 'zkl', etcd: 'etcd', zookeeper: 'ZooKeeper' };

/** The systems that take turns. `earlier` is zkl at the commit of `--beside`. */
export type SystemName = Product | 'earlier';

export function productOf(system: SystemName): Product {
  return system === 'earlier' ? 'zkl' : system;
}

/** The directory and ports of one server. */
export interface Place {
  /** Starts at 1. */
  readonly id: number;
  /** A subdirectory of the cluster's directory. */
  readonly folder: string;
  /** `portsEach` ports on 127.0.0.1. */
  readonly ports: readonly number[];
}

/** How a process is started. */
export interface Launch {
  readonly command: string;
  readonly args: readonly string[];
  readonly environment?: Readonly<Record<string, string>> | undefined;
}

/** The role that a server reports; undefined while it is not serving. */
export type Role = 'leading' | 'following' | undefined;

/** How to run the servers of one system, with its defaults wherever possible. */
export interface ServerKind {
  readonly system: SystemName;
  readonly portsEach: number;
  /** Creates the server's files and returns its command. Called before each start. */
  prepare(place: Place, all: readonly Place[]): Promise<Launch>;
  role(place: Place): Promise<Role>;
  /** The epoch or Raft term, which each election raises; NaN if the server does not respond. */
  epoch(place: Place): Promise<number>;
  /** `host:port` for clients. */
  endpoint(place: Place): string;
}

/** The timeout of a status request. */
export const ASK_TIMEOUT_MS = 1_000;

/** The body of a response; empty if the request fails. */
export async function askHttp(url: string, request: RequestInit = {}): Promise<string> {
  try {
    using limit = joinSignals([], ASK_TIMEOUT_MS);
    const response = await fetch(url, { ...request, signal: limit.signal });
    return response.ok ? await response.text() : '';
  } catch {
    return '';
  }
}

/** The first sample with this name in Prometheus's text format; NaN if there is none. */
export function metricIn(text: string, name: string): number {
  return Number(new RegExp(`^${name}(?:\\{[^}]*\\})? (\\S+)$`, 'm').exec(text)?.[1] ?? Number.NaN);
}
