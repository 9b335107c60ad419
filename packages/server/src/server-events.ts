import type { AccessControl } from './auth/access-control.js';
import type { BeginAnewOptions } from './begin-anew.js';
import type { ReloadState } from './files/watched-files.js';
import type { MemberAddress } from './options/members.js';
import type { TlsStatus } from './tls/tls-status.js';
import type { PeerSecurity } from './peer/peer-security.js';
import type { StateMemory } from './state/state-marks.js';

/** What the parts ask of the server that they make up. */
export interface ServerEvents {
  readonly onFatal: (error: Error) => void;
  readonly connections: () => number;
  readonly reloads: () => readonly ReloadState[];
  readonly peers: () => PeerSecurity;
  readonly tls: () => TlsStatus;
  readonly ownAddress: () => MemberAddress;
  /** Ends this run, and begins another one; see `ZklServer.beginAnew`. */
  readonly beginAnew: (options: BeginAnewOptions) => void;
  readonly accessControl: () => AccessControl;
  readonly stateMemory: StateMemory;
}
