import type { ServerId } from '@zkl/consensus';

export const PORT = 7_001;

/** Where a server is found. */
export function hostOf(id: ServerId): string {
  return `10.0.0.${id}`;
}

/** The address of a machine, as member lists have it. */
export function addressOf(machine: number): string {
  return `${hostOf(machine)}:${PORT}`;
}

/** What is wrong with how a server is started. */
export interface Misconfiguration {
  readonly what: string;
  /** How many members its list has; 0 for no list. */
  readonly members?: number;
  readonly valueBytesMax?: number;
  /** It is corrected with an empty folder. */
  readonly isEmptied?: boolean;
  /** It serves nevertheless, other data than the cluster: nothing tells it that it is not alone. */
  readonly servesOthers?: boolean;
}

interface SharedOptions {
  readonly members?: Readonly<Record<string, string>>;
  readonly limits?: { readonly valueBytesMax: number };
}

/** The options that must be the same on all servers, but for a slip. */
export function sharedOptions(servers: number, operatorError: Misconfiguration | undefined): SharedOptions {
  const ids = Array.from({ length: operatorError?.members ?? servers }, (_, index) => index + 1);
  const members = Object.fromEntries(ids.map((id) => [id, addressOf(id)]));
  return {
    ...(ids.length === 0 ? {} : { members }),
    ...(operatorError?.valueBytesMax === undefined ? {} : { limits: { valueBytesMax: operatorError.valueBytesMax } }),
  };
}
