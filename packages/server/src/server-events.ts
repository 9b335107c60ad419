import type { AccessControl } from './security/auth/access-control.js';
import type { ResyncOptions } from './replica/resync.js';
import type { ReloadState } from './base/watched-files.js';
import type { MemberAddress } from './options/members.js';
import type { TlsStatus } from './security/tls/tls-status.js';
import type { PeerSecurity } from './peer/peer-security.js';
import type { StateMemory } from './replica/digests/digest-checker.js';

/** What the parts ask of the server that they make up. */
export interface ServerEvents {
  readonly onFatal: (error: Error) => void;
  readonly connections: () => number;
  readonly reloads: () => readonly ReloadState[];
  readonly peers: () => PeerSecurity;
  readonly tls: () => TlsStatus;
  readonly ownAddress: () => MemberAddress;
  /** Ends this run, and begins another one; see `ZklServer.resync`. */
  readonly resync: (options: ResyncOptions) => void;
  readonly accessControl: () => AccessControl;
  readonly stateMemory: StateMemory;
}
