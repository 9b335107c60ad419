import type { CheckDataResponse, Diagnostics } from '@zkl/protocol/lean-inspect';
import type { Note } from '../overview-types.ts';

/** What a server reports only in an overview. */
export interface ServerReport {
  readonly serverId: number;
  readonly dataBytes: number;
  /** 0 if there is no limit. */
  readonly dataBytesMax: number;
  readonly diagnostics: Diagnostics | undefined;
  /** Why it has lost its leadership, for each recent time, oldest first. */
  readonly lostLeaderships: readonly string[];
  /** For how long it has served without a change of its role or epoch. 0 if it does not serve. */
  readonly servingMs?: number;
  /** The epoch in which this process first served. */
  readonly firstEpoch?: number | undefined;
}

/** The problems in the data, with paths as the client sees them. */
export type DataFacts = Omit<CheckDataResponse, '$typeName' | 'header'>;

/** A line of `zkl status` about some servers. Those with a name are problems. */
export interface Finding {
  readonly name?:
    | 'ZklCertificateEnds'
    | 'ZklClockSkew'
    | 'ZklLevelBehind'
    | 'ZklNotServing'
    | 'ZklOpenToEverybody'
    | 'ZklPoliciesDiffer'
    | 'ZklReloadFailed'
    | 'ZklWritesRefused'
    | undefined;
  readonly servers: readonly number[];
  readonly note: Note;
}
