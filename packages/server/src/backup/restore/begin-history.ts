import { joinOperations } from '@zkl/consensus';
import type { RestoredData } from '@zkl/log-store';
import type { ZnodeStateMachine } from '@zkl/state-machine';
import { encodeCommand, LEVEL_WITHOUT_POLICY } from '@zkl/wire';
import { ServerError } from '../../base/server-error.js';
import { idsOf } from '../../replica/identity/recovered-log.js';
import { newDataIncarnation } from '../../replica/identity/ids.js';
import { ORIGIN_NOTE } from '../../replica/identity/restored-cluster.js';
import type { ServerOptions } from '../../options/resolve-options.js';

/** Sessions that one write ends. */
const SESSIONS_PER_WRITE = 256;

/** A history that begins with a restore. Ids are in hex. */
export interface NewHistory {
  readonly history: string;
  readonly parent: string | undefined;
  readonly epoch: number;
}

/**
 * Applies the first block of a new history, which ends all sessions, and answers with what the data
 * folder is to hold. The block is in the snapshot and in no log: so a watch that resumes from any
 * zxid of the old history gets a reset, also one whose client knows nothing of histories.
 */
export function beginHistory(state: ZnodeStateMachine, begun: NewHistory, options: ServerOptions): RestoredData {
  const { history, parent, epoch } = begun;
  const name = { id: Buffer.from(history, 'hex'), parent: parent === undefined ? parent : Buffer.from(parent, 'hex') };
  // From level 1 on, snapshots hold the id, and servers of release 0.1 are refused.
  const level = Math.max(state.rules.level, LEVEL_WITHOUT_POLICY);
  const writes = [encodeCommand({ kind: 'raiseLevel', level, limits: state.rules.limits, history: name })];
  const sessions = Array.from(state.sessions(), ({ id }) => id);
  for (let at = 0; at < sessions.length; at += SESSIONS_PER_WRITE) {
    writes.push(encodeCommand({ kind: 'sessionsExpire', sessions: sessions.slice(at, at + SESSIONS_PER_WRITE) }));
  }
  const bytes = writes.reduce((sum, write) => sum + write.byteLength, 0);
  const block = { epoch, leader: options.serverId, firstCounter: 1, count: writes.length, timeMs: Date.now() };
  const results = state.apply({ ...block, payload: joinOperations(writes, bytes) });
  const refused = results.find((result) => result.kind === 'error');
  if (refused !== undefined) throw new ServerError('INTERNAL', `a write of the restore was refused: ${refused.code}`);
  state.renameHistory(name);
  return {
    zxid: state.appliedZxid,
    chunks: state.snapshot(),
    // Servers with empty folders count only for a history that has adopted no epoch.
    hardState: { acceptedEpoch: epoch, currentEpoch: 0 },
    notes: { history, parent, members: idsOf(options).join(','), life: newDataIncarnation(), [ORIGIN_NOTE]: 'yes' },
    format: level + 1,
    segmentBytes: options.limits.logSegmentBytes,
  };
}
