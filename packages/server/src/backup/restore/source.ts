import type { ServerId, Zxid } from '@zkl/consensus';
import type { ZnodeStateMachine } from '@zkl/state-machine';
import type { Members } from '../../options/members.js';

/** What a restore has read, wherever it came from. */
export interface Source {
  readonly kind: 'backup' | 'followFolder' | 'dataFolder';
  readonly path: string;
  readonly state: ZnodeStateMachine;
  /** Undefined when the source does not tell. */
  readonly clusterId: string | undefined;
  /** The history that its clients know, in hex. */
  readonly history: string | undefined;
  /** Later writes may or may not have been acknowledged. */
  readonly committedZxid: Zxid;
  /** An end was asked for, and there is no write after it. */
  readonly isUntilIdle: boolean;
  /** The latest epoch that it tells of, also beyond what is restored. */
  readonly epochMax: number;
  /** Of the old cluster. Each is empty or 0 when the source does not tell. */
  readonly memberIds: readonly ServerId[];
  readonly members: Members;
  readonly maxSessionTimeoutMs: number;
  readonly warnings: readonly string[];
}
