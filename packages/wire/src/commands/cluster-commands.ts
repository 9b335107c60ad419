import { checkedCount, type ByteWriter } from '../encoding/byte-writer.ts';
import type { Cursor } from '../encoding/cursor.ts';
import { HISTORY_ID_BYTES } from '../limits.ts';

export const KIND_RAISE_LEVEL = 23;
export const KIND_SET_LIMITS = 24;
export const KIND_PLAN_LEVEL = 25;
export const KIND_NAME_HISTORY = 26;

/** The limits that all servers share, and that can be changed in a running cluster. */
export interface ClusterLimits {
  /** The maximum size of a value, in bytes. */
  readonly valueBytesMax: number;
  /** The maximum number of open sessions. */
  readonly sessionsMax: number;
}

/** The identity of a cluster's data. */
export interface HistoryName {
  /** The cluster UUID: HISTORY_ID_BYTES random bytes. */
  readonly id: Uint8Array;
  /** The UUID of the cluster that this one was restored from. Default: none. */
  readonly parent?: Uint8Array | undefined;
}

/**
 * Raises the feature level: from this zxid on, the log may contain the commands of the new level.
 * It also carries the limits and the cluster UUID, because level 0 snapshots do not contain them
 * and the state must follow from the log alone. Only the leader proposes this command.
 */
export interface RaiseLevelCommand {
  readonly kind: 'raiseLevel';
  readonly level: number;
  readonly limits: ClusterLimits;
  readonly history: HistoryName;
}

/** Changes the limits on all servers at one zxid. An omitted limit is left unchanged. */
export interface SetLimitsCommand {
  readonly kind: 'setLimits';
  readonly valueBytesMax?: number | undefined;
  readonly sessionsMax?: number | undefined;
}

/**
 * When a cluster moves to the next feature level. `wait`: automatically, once all servers have
 * supported it for some time. `now`: as soon as all servers support it. `hold`: not until the plan
 * is changed. The log stores a plan as its index in this array.
 */
export const LEVEL_PLANS = ['wait', 'now', 'hold'] as const;

export type LevelPlan = (typeof LEVEL_PLANS)[number];

/** Sets when the cluster moves to the next feature level. Each raise resets the plan to `wait`. */
export interface PlanLevelCommand {
  readonly kind: 'planLevel';
  readonly plan: LevelPlan;
}

/**
 * Assigns the cluster UUID. It takes effect if it is the first in the log or, after a restore, if
 * its parent is the current UUID. Only the leader proposes this command.
 */
export interface NameHistoryCommand extends HistoryName {
  readonly kind: 'nameHistory';
}

/**
 * A command that changes cluster-wide settings rather than data. These commands have no write id
 * and no session: a stored result would change the digest of level 0, which they must leave
 * unchanged.
 */
export type RuleCommand = RaiseLevelCommand | SetLimitsCommand | PlanLevelCommand | NameHistoryCommand;

/** Whether this is the kind of a {@link RuleCommand}. */
export function isRuleKind(kind: number): boolean {
  return kind >= KIND_RAISE_LEVEL && kind <= KIND_NAME_HISTORY;
}

const HAS_VALUE_BYTES = 1;
const HAS_SESSIONS = 2;

/** @throws RangeError for an id of another length, and for a number that is no whole one from 0. */
export function writeRuleCommand(command: RuleCommand, writer: ByteWriter): void {
  switch (command.kind) {
    case 'raiseLevel':
      writer.varint(checkedCount(command.level));
      writer.varint(checkedCount(command.limits.valueBytesMax));
      writer.varint(checkedCount(command.limits.sessionsMax));
      return writeHistory(command.history, writer);
    case 'setLimits': {
      const { valueBytesMax, sessionsMax } = command;
      writer.u8((valueBytesMax === undefined ? 0 : HAS_VALUE_BYTES) | (sessionsMax === undefined ? 0 : HAS_SESSIONS));
      if (valueBytesMax !== undefined) writer.varint(checkedCount(valueBytesMax));
      if (sessionsMax !== undefined) writer.varint(checkedCount(sessionsMax));
      return;
    }
    case 'planLevel':
      return writer.u8(checkedPlan(command.plan));
    case 'nameHistory':
      return writeHistory(command, writer);
  }
}

function checkedPlan(plan: LevelPlan): number {
  const number = LEVEL_PLANS.indexOf(plan);
  if (number < 0) throw new RangeError(`unknown feature level plan "${plan}"`);
  return number;
}

function unknownPlan(cursor: Cursor): LevelPlan {
  cursor.fail();
  return 'wait';
}

function writeHistory({ id, parent }: HistoryName, writer: ByteWriter): void {
  for (const one of parent === undefined ? [id] : [id, parent]) {
    if (one.length !== HISTORY_ID_BYTES) throw new RangeError('a cluster UUID must be 16 bytes long');
  }
  writer.raw(id);
  writer.u8(parent === undefined ? 0 : 1);
  if (parent !== undefined) writer.raw(parent);
}

/**
 * Reads the body of a command of one of these kinds. When it is malformed the cursor says so. Ids
 * are copies.
 */
export function readRuleCommand(kind: number, cursor: Cursor): RuleCommand {
  switch (kind) {
    case KIND_RAISE_LEVEL: {
      const level = cursor.varint();
      const limits = { valueBytesMax: cursor.varint(), sessionsMax: cursor.varint() };
      return { kind: 'raiseLevel', level, limits, history: readHistory(cursor) };
    }
    case KIND_SET_LIMITS: {
      const bits = cursor.u8();
      if (bits > (HAS_VALUE_BYTES | HAS_SESSIONS)) cursor.fail();
      const valueBytesMax = (bits & HAS_VALUE_BYTES) === 0 ? undefined : cursor.varint();
      const sessionsMax = (bits & HAS_SESSIONS) === 0 ? undefined : cursor.varint();
      return { kind: 'setLimits', valueBytesMax, sessionsMax };
    }
    case KIND_PLAN_LEVEL:
      return { kind: 'planLevel', plan: LEVEL_PLANS[cursor.u8()] ?? unknownPlan(cursor) };
    default:
      return { kind: 'nameHistory', ...readHistory(cursor) };
  }
}

function readHistory(cursor: Cursor): HistoryName {
  const id = readId(cursor);
  return cursor.flag() ? { id, parent: readId(cursor) } : { id };
}

function readId(cursor: Cursor): Uint8Array {
  const start = cursor.skip(HISTORY_ID_BYTES);
  return cursor.bytes.slice(start, start + HISTORY_ID_BYTES);
}
