import { memberListFault, type LoggedMemberList, type Zxid } from '@zkl/consensus';
import {
  LEVEL_MAX,
  LEVEL_PLANS,
  SESSIONS_LIMIT_MAX,
  VALUE_BYTES_LIMIT_MAX,
  type ClusterLimits,
  type LevelPlan,
} from '@zkl/wire';
import { z } from 'zod';
import type { FrameReader } from './frames.ts';
import { newerLevel } from './level-too-new.ts';

/** The header of a backup file. */
export interface BackupHead {
  /** The release of the server that sent the backup. */
  readonly release: string;
  readonly level: number;
  readonly plan: LevelPlan;
  readonly clusterId: string;
  /** The cluster UUID, as 32 hexadecimal digits. A backup of data of 0.1 may have none. */
  readonly history?: string | undefined;
  readonly parentHistory?: string | undefined;
  readonly serverId: number;
  /** The members of `memberList` or, without one, the configured members. */
  readonly members: readonly { readonly id: number; readonly address: string }[];
  /** The last committed member list, if the log has one. It has none below feature level 3. */
  readonly memberList?: LoggedMemberList | undefined;
  /**
   * The limits used to replay the part of the log from before feature level 1, which does not
   * record them.
   */
  readonly firstLimits: ClusterLimits;
  readonly limits: ClusterLimits;
  /** `timing.maxSessionTimeoutMs` of the server that sent the backup. */
  readonly maxSessionTimeoutMs: number;
  /** The zxid at which the snapshot ends and the log starts. Zero if the backup has no snapshot. */
  readonly snapshotZxid: Zxid;
  /** The zxid of the last write in the backup. `timeMs` is its time, in milliseconds since 1970. */
  readonly zxid: Zxid;
  readonly timeMs: number;
  /** When the backup was made, by the server's clock. */
  readonly savedAtMs: number;
  /** The digest of the state at `zxid`. */
  readonly digest: string;
  readonly znodes: number;
}

/** The header of a log file written by `zkl backup follow`. */
export interface LogHeader {
  readonly history?: string | undefined;
  /** The zxid that precedes the file's first block. */
  readonly after: Zxid;
}

/** The largest timestamp that a Date can represent. */
const TIME_MS_MAX = 8.64e15;

const count = z.int().min(0);
const time = count.max(TIME_MS_MAX);
const name = z.string().regex(/^[\w.+-]{1,64}$/);
const zxid = z.object({ epoch: z.uint32(), counter: z.uint32() });
const history = z.optional(z.string().regex(/^[0-9a-f]{32}$/));
const limits = z.object({
  valueBytesMax: count.min(1).max(VALUE_BYTES_LIMIT_MAX),
  sessionsMax: count.min(1).max(SESSIONS_LIMIT_MAX),
});
const memberList = z
  .object({
    voters: z.array(z.array(count)),
    members: z.array(
      z.object({ id: count, address: z.string(), wantsVote: z.boolean(), incarnation: z.optional(z.string()) }),
    ),
    removed: z.array(count),
    highestId: count,
  })
  .refine((list) => memberListFault(list) === undefined);
const logHead = z.object({ history, after: zxid });
const backupOrigin = z.object({ release: name, level: count });
const backupHead = backupOrigin.extend({
  plan: z.enum(LEVEL_PLANS),
  clusterId: name,
  history,
  parentHistory: history,
  serverId: count,
  members: z.array(z.object({ id: count, address: z.string() })),
  memberList: z.optional(z.object({ zxid, list: memberList })),
  firstLimits: limits,
  limits,
  maxSessionTimeoutMs: count,
  snapshotZxid: zxid,
  zxid,
  timeMs: time,
  savedAtMs: time,
  digest: z.string().regex(/^[0-9a-f]{16}$/),
  znodes: count,
});

export function encodeHead(head: BackupHead | LogHeader): Uint8Array {
  return Buffer.from(JSON.stringify(head));
}

/** Reads and validates the header of a backup file. */
export async function beginBackup(frames: FrameReader): Promise<BackupHead> {
  const body = await frames.begin('backup');
  // The level is checked first, because a newer one may change the other fields.
  const { level, release } = parse(frames, backupOrigin, body);
  if (level > LEVEL_MAX) throw newerLevel(frames.name, level, release);
  return parse(frames, backupHead, body);
}

/** Reads and validates the header of a log file. */
export async function beginLog(frames: FrameReader): Promise<LogHeader> {
  return parse(frames, logHead, await frames.begin('log'));
}

function parse<T>(frames: FrameReader, schema: z.ZodType<T>, body: Buffer): T {
  try {
    return schema.parse(JSON.parse(body.toString()));
  } catch {
    throw frames.damaged('the file header is malformed');
  }
}
