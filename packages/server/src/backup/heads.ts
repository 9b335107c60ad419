import type { Zxid } from '@zkl/consensus';
import {
  LEVEL_MAX,
  LEVEL_PLANS,
  SESSIONS_LIMIT_MAX,
  VALUE_BYTES_LIMIT_MAX,
  type ClusterLimits,
  type LevelPlan,
} from '@zkl/wire';
import { z } from 'zod';
import { unusable } from './backup-error.js';
import type { FrameReader } from './frames.js';

/** What a backup says of itself. */
export interface BackupHead {
  /** The release of the server that sent it. */
  readonly release: string;
  readonly level: number;
  readonly plan: LevelPlan;
  readonly clusterId: string;
  /** 32 hexadecimal digits. A cluster with servers of release 0.1 may have none. */
  readonly history?: string | undefined;
  readonly parentHistory?: string | undefined;
  readonly serverId: number;
  readonly members: readonly { readonly id: number; readonly address: string }[];
  /** The limits under which the log is applied up to level 1. */
  readonly firstLimits: ClusterLimits;
  readonly limits: ClusterLimits;
  /** The option of the server that sent it. */
  readonly maxSessionTimeoutMs: number;
  /** Where its snapshot ends and its log begins. Zero: it has no snapshot. */
  readonly snapshotZxid: Zxid;
  /** Its last write, and the time of that in milliseconds since 1970. */
  readonly zxid: Zxid;
  readonly timeMs: number;
  /** When it was made, by the clock of the server. */
  readonly savedAtMs: number;
  /** Of the state at `zxid`. */
  readonly digest: string;
  readonly znodes: number;
}

/** What a file of a followed log says of itself. */
export interface LogHead {
  readonly history?: string | undefined;
  /** The zxid before its first block. */
  readonly after: Zxid;
}

/** What a Date holds. */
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
const logHead = z.object({ history, after: zxid });
const backupHead = z.object({
  release: name,
  level: count,
  plan: z.enum(LEVEL_PLANS),
  clusterId: name,
  history,
  parentHistory: history,
  serverId: count,
  members: z.array(z.object({ id: count, address: z.string() })),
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

export function encodeHead(head: BackupHead | LogHead): Uint8Array {
  return Buffer.from(JSON.stringify(head));
}

/** Reads the beginning of a backup file. */
export async function beginBackup(frames: FrameReader): Promise<BackupHead> {
  const head = parse(frames, backupHead, await frames.begin('backup'));
  if (head.level <= LEVEL_MAX) return head;
  throw unusable(
    `${frames.name} is of level ${head.level}, and this release knows ${LEVEL_MAX}: use release ${head.release}`,
  );
}

/** Reads the beginning of a log file. */
export async function beginLog(frames: FrameReader): Promise<LogHead> {
  return parse(frames, logHead, await frames.begin('log'));
}

function parse<T>(frames: FrameReader, schema: z.ZodType<T>, body: Buffer): T {
  try {
    return schema.parse(JSON.parse(body.toString()));
  } catch {
    throw frames.damaged('its head is malformed');
  }
}
