import type { ServerId, Zxid } from '@zkl/consensus';
import type { ZnodeStateMachine } from '@zkl/state-machine';
import { parseAddress, type Members } from '../../options/parse-member-addresses.ts';
import type { RestoreReport } from './restore-types.ts';

/** The state and metadata that a restore has read, from any kind of source. */
export interface Source {
  readonly kind: RestoreReport['source']['kind'];
  readonly path: string;
  readonly state: ZnodeStateMachine;
  /** The cluster id, or undefined if the source does not record it. */
  readonly clusterId: string | undefined;
  /** The cluster UUID that the old cluster's clients know, in hex. */
  readonly history: string | undefined;
  /** The last write known to be committed. Later writes may or may not have been acknowledged. */
  readonly committedZxid: Zxid;
  /** True if `until` was given but had no effect, because the source has no later write. */
  readonly isUntilIdle: boolean;
  /** True if the sessions stay open, so that there is nothing to wait for. */
  readonly keepsSessions?: boolean;
  /** The highest epoch found in the source, including the part that is not restored. */
  readonly epochMax: number;
  /** When a backup was saved, which in a quiet cluster is long after its last write. */
  readonly savedAtMs?: number;
  /**
   * This and the next three fields describe the old cluster. Each is empty or 0 if the source does
   * not record it.
   */
  readonly memberIds: readonly ServerId[];
  readonly members: Members;
  readonly highestId: ServerId;
  readonly maxSessionTimeoutMs: number;
  readonly warnings: readonly string[];
}

interface OldList {
  readonly members: readonly { readonly id: ServerId; readonly address: string }[];
  readonly highestId: ServerId;
}

/** Describes the old cluster by its member lists, oldest first. A member of any may be running. */
export function oldMembersOf(lists: readonly OldList[]): Pick<Source, 'memberIds' | 'members' | 'highestId'> {
  return {
    memberIds: lists.at(-1)?.members.map(({ id }) => id) ?? [],
    members: new Map(lists.flatMap(({ members }) => members.map(({ id, address }) => [id, parseAddress(address)]))),
    highestId: Math.max(0, ...lists.map(({ highestId }) => highestId)),
  };
}
