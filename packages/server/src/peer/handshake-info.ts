import type { EpochMark, Remembered, ServerId, Zxid } from '@zkl/consensus';
import type { LevelPlan } from '@zkl/wire';

/** Limits that decide what becomes of a write. */
export interface SharedLimits {
  readonly valueBytesMax: number;
  readonly sessionsMax: number;
}

/** What a server tells another one of itself before there is a link between the two. Ids are in hex. */
export interface HandshakeInfo {
  readonly release: string;
  /** The level in force, the highest that this release knows, and the highest that its folder is prepared for. */
  readonly level: number;
  readonly levelMax: number;
  readonly levelPrepared: number;
  readonly levelPlan: LevelPlan;
  /** The largest value that its options have room for. */
  readonly valueBytesPossible: number;
  /** In order. */
  readonly members: readonly ServerId[];
  readonly address: string;
  /** It only asks: no link follows. */
  readonly asks: boolean;
  /** False while it has not read its log: what follows is not known then. */
  readonly logRecovered: boolean;
  readonly serving: boolean;
  /** True when its log is empty. */
  readonly empty: boolean;
  /** The epoch whose history it has adopted, and up to where it knows its log to be committed. */
  readonly currentEpoch: number;
  readonly committed: Zxid;
  /** Only one that is committed. */
  readonly history: string | undefined;
  readonly parent: string | undefined;
  readonly candidate: string | undefined;
  readonly epochs: readonly EpochMark[];
  readonly dataIncarnation: string;
  /** What it knows of the promises of the one that it talks to, and of which life of that one's folder. */
  readonly remembered: (Remembered & { readonly dataIncarnation: string }) | undefined;
  /** What its log is read with up to where it rises to level 1. */
  readonly limits: SharedLimits;
}
