import { joinOperations, type LoggedMemberList, type ServerId } from '@zkl/consensus';
import type { RestoredData } from '@zkl/log-store';
import type { ZnodeStateMachine } from '@zkl/state-machine';
import { encodeCommand, LEVEL_OF_MEMBERS, LEVEL_OF_RULES } from '@zkl/wire';
import { ServerError } from '../../base/errors/server-error.ts';
import { initialListOf } from '../../replica/membership.ts';
import { newDataIncarnation } from '../../replica/generate-ids.ts';
import { idsOf } from '../../options/parse-member-addresses.ts';
import type { ServerOptions } from '../../options/resolve-options.ts';

/** Number of sessions that one write expires. */
const SESSIONS_PER_WRITE = 256;

/**
 * The identity of a restored cluster: its new cluster UUID, the UUID that it replaces (both in
 * hex), and its first epoch.
 */
export interface RestoredIdentity {
  readonly history: string;
  readonly parent: string | undefined;
  readonly epoch: number;
  /** The highest server id that the old cluster has assigned. Default: 0. */
  readonly highestId?: ServerId | undefined;
}

/**
 * Applies the restored cluster's first block, which sets the new cluster UUID and expires all
 * sessions unless `keepsSessions`, and returns the contents of the new data directory. The block is
 * only in the snapshot, not in a log. So a watch that resumes from any zxid of the old cluster gets
 * a reset, even if its client does not know about cluster UUIDs.
 */
export function bootstrapRestoredData(
  state: ZnodeStateMachine,
  begun: RestoredIdentity,
  options: ServerOptions,
  keepsSessions = false,
): RestoredData {
  const { history, parent, epoch } = begun;
  const name = { id: Buffer.from(history, 'hex'), parent: parent === undefined ? parent : Buffer.from(parent, 'hex') };
  const memberList = memberListOf(begun, options);
  const level = Math.max(state.rules.level, memberList === undefined ? LEVEL_OF_RULES : LEVEL_OF_MEMBERS);
  const writes = [encodeCommand({ kind: 'raiseLevel', level, limits: state.rules.limits, history: name })];
  const sessions = keepsSessions ? [] : Array.from(state.sessions(), ({ id }) => id);
  for (let at = 0; at < sessions.length; at += SESSIONS_PER_WRITE) {
    writes.push(encodeCommand({ kind: 'sessionsExpire', sessions: sessions.slice(at, at + SESSIONS_PER_WRITE) }));
  }
  const bytes = writes.reduce((sum, write) => sum + write.byteLength, 0);
  const block = { epoch, leader: options.serverId, firstCounter: 1, count: writes.length, timeMs: Date.now() };
  // The source's time may be far ahead, from a wrong clock.
  state.resetTime();
  const results = state.apply({ ...block, payload: joinOperations(writes, bytes) });
  const refused = results.find((result) => result.kind === 'error');
  if (refused !== undefined)
    throw new ServerError('INTERNAL', `the state machine rejected a write made by the restore: ${refused.code}`);
  state.renameHistory(name);
  return {
    zxid: state.appliedZxid,
    chunks: state.snapshot(),
    memberList,
    // A single server adopts its first epoch when it starts, which marks the directory as used.
    hardState: { acceptedEpoch: epoch, currentEpoch: options.members.size > 1 ? epoch : 0 },
    notes: { history, parent, members: idsOf(options.members).join(','), life: newDataIncarnation() },
    format: level + 1,
    segmentBytes: options.limits.logSegmentBytes,
  };
}

/**
 * The restored server is the only voter, so it leads without help from servers that lack the data.
 * The other members are observers. The counter 0 in the list's zxid marks the restore as
 * unfinished: the leader rejects clients until it has promoted them.
 *
 * A single server needs a list only if it has `join`, since it may then restart without `members`.
 */
function memberListOf(
  { epoch, highestId = 0 }: RestoredIdentity,
  options: ServerOptions,
): LoggedMemberList | undefined {
  const { size } = options.members;
  if (size === 1 && options.join.length === 0) return undefined;
  const list = initialListOf(options.members);
  return {
    zxid: { epoch, counter: size > 1 ? 0 : 1 },
    list: { ...list, voters: [[options.serverId]], highestId: Math.max(highestId, list.highestId) },
  };
}
