import type { ServerId } from '@zkl/consensus';

export const PORT = 7_001;

/** The IP address of a simulated server. */
export function hostOf(id: ServerId): string {
  return `10.0.0.${id}`;
}

/** The address of a machine, as member lists have it. */
export function addressOf(machine: number): string {
  return `${hostOf(machine)}:${PORT}`;
}

/** The ids of a cluster that starts with this many servers. */
export function idsUpTo(servers: number): ServerId[] {
  return Array.from({ length: servers }, (_, index) => index + 1);
}

/** A mistake in the options or the data with which a server is started. */
export interface Misconfiguration {
  readonly what: string;
  /** The ids in the server's member list. */
  readonly members?: readonly ServerId[];
  readonly valueBytesMax?: number;
  /** Whether correcting the mistake requires an empty data directory. */
  readonly isEmptied?: boolean;
  /** Whether the server cannot detect the mistake, and serves its own data as a single server. */
  readonly servesOthers?: boolean;
  /** The server runs with `initialClusterState: always`. */
  readonly isForced?: boolean;
}

interface SharedOptions {
  readonly members: Readonly<Record<string, string>>;
  readonly limits?: { readonly valueBytesMax: number };
}

/** The options that must be the same on all servers, unless an operator error changes them. */
export function sharedOptions(servers: number, operatorError: Misconfiguration | undefined): SharedOptions {
  const ids = operatorError?.members ?? idsUpTo(servers);
  const members = Object.fromEntries(ids.map((id) => [id, addressOf(id)]));
  return {
    members,
    ...(operatorError?.valueBytesMax === undefined ? {} : { limits: { valueBytesMax: operatorError.valueBytesMax } }),
  };
}
