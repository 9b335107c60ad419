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

/** A mistake in the options or the data with which a server is started. */
export interface Misconfiguration {
  readonly what: string;
  /** The size of the server's member list; 0 for no list. */
  readonly members?: number;
  readonly valueBytesMax?: number;
  /** Whether correcting the mistake requires an empty data directory. */
  readonly isEmptied?: boolean;
  /** Whether the server cannot detect the mistake, and serves its own data as a single server. */
  readonly servesOthers?: boolean;
  /** The server runs with `initialClusterState: always`. */
  readonly isForced?: boolean;
}

interface SharedOptions {
  readonly members?: Readonly<Record<string, string>>;
  readonly limits?: { readonly valueBytesMax: number };
}

/** The options that must be the same on all servers, unless an operator error changes them. */
export function sharedOptions(servers: number, operatorError: Misconfiguration | undefined): SharedOptions {
  const ids = Array.from({ length: operatorError?.members ?? servers }, (_, index) => index + 1);
  const members = Object.fromEntries(ids.map((id) => [id, addressOf(id)]));
  return {
    ...(ids.length === 0 ? {} : { members }),
    ...(operatorError?.valueBytesMax === undefined ? {} : { limits: { valueBytesMax: operatorError.valueBytesMax } }),
  };
}
