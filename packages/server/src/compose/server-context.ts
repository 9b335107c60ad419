import type { LogStore } from '@zkl/consensus';
import type { Logger } from '../base/logging/logger.js';
import type { ReloadState } from '../base/files/watched-files.js';
import type { Owners } from '../coordination/client-limits/per-owner-accounting.js';
import type { LoopStalls } from '../metrics/loop-stalls.js';
import type { EventMetrics } from '../metrics/counters-and-histograms.js';
import type { MemberAddress } from '../options/parse-member-addresses.js';
import type { ServerOptions } from '../options/resolve-options.js';
import type { PeerSecurity } from '../peer/connection/peer-security.js';
import type { StateMemory } from '../replica/digests/digest-checker.js';
import type { AnnouncementMemory } from '../replica/members/own-membership.js';
import type { ResyncOptions } from '../replica/resync.js';
import type { AccessControl } from '../security/auth/access-control.js';
import type { TlsStatus } from '../security/tls/tls-status.js';
import type { ServerDependencies } from './server-dependencies.js';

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
