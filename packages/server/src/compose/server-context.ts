import type { LogStore } from '@zkl/consensus';
import type { Logger } from '../base/logging/logger.ts';
import type { ReloadState } from '../base/files/watched-files.ts';
import type { Owners } from '../coordination/client-limits/per-owner-accounting.ts';
import type { LoopStalls } from '../metrics/loop-stalls.ts';
import type { EventMetrics } from '../metrics/counters-and-histograms.ts';
import type { MemberAddress } from '../options/parse-member-addresses.ts';
import type { ServerOptions } from '../options/resolve-options.ts';
import type { PeerSecurity } from '../peer/connection/peer-security.ts';
import type { StateMemory } from '../replica/digests/digest-checker.ts';
import type { AnnouncementMemory } from '../replica/members/own-membership.ts';
import type { ResyncOptions } from '../replica/resync.ts';
import type { AccessControl } from '../security/auth/access-control.ts';
import type { TlsStatus } from '../security/tls/tls-status.ts';
import type { ServerDependencies } from './server-dependencies.ts';

/** What a `ZklServer` provides to its layers. All of it survives a resync, which rebuilds them. */
export interface ServerContext {
  readonly options: ServerOptions;
  readonly logger: Logger;
  readonly dependencies: ServerDependencies;
  readonly accessControl: AccessControl;
  readonly owners: Owners;
  readonly peerSecurity: PeerSecurity;
  readonly stateMemory: StateMemory;
  readonly announcement: AnnouncementMemory;
  /** The number of open connections, from clients and peers. */
  readonly connections: () => number;
  /** Whether the last reload of each watched file (policy, certificates, secrets) succeeded. */
  readonly reloads: () => readonly ReloadState[];
  readonly tls: () => TlsStatus;
  /** The listening address, with the real port if port 0 was configured. */
  readonly ownAddress: () => MemberAddress;
  /** Stops the layers and builds them again behind the same port. See `ZklServer.resync`. */
  readonly resync: (options: ResyncOptions) => void;
  /** Called each time the server joins a quorum and can answer requests. */
  readonly onServing: () => void;
  /** Stops the server after an error from which it cannot recover. */
  readonly onFatal: (error: Error) => void;
}

/** The server's context, and the resources that are opened again for each run. */
export interface RunContext extends ServerContext {
  readonly logStore: LogStore;
  /** Undefined when metrics are off. */
  readonly measures: EventMetrics | undefined;
  readonly loopStalls: LoopStalls;
}
