import {
  LEVEL_MAX,
  LEVEL_PLANS,
  SESSIONS_LIMIT_MAX,
  VALUE_BYTES_LIMIT_MAX,
  type ClusterLimits,
  type ErrorCode,
  type HistoryName,
  type LevelPlan,
  type RuleCommand,
} from '@zkl/wire';
import { assert } from '../assert.js';
import { type DigestLanes, WordHasher } from '../store/hash.js';
import type { StateLimits } from '../limits.js';
import { highWord, lowWord } from '../store/node-fields.js';

/** Tells the digest of the rules from those of all else. */
const RULES_TAG = 105;
const NO_DIGEST: DigestLanes = { a: 0, b: 0 };

/** What all servers of a cluster go by. */
export interface ClusterRules {
  /** What may stand in the log and in snapshots: see `levels.ts` of @zkl/wire. */
  readonly level: number;
  /** In force. At level 0 they are this server's own options, else part of the state. */
  readonly limits: ClusterLimits;
  /** Undefined while the history has no name, or when only a snapshot of level 0 had it: see `recall`. */
  readonly historyId: Uint8Array | undefined;
  /** The history that this one was restored from. */
  readonly parentId: Uint8Array | undefined;
  /** When the cluster rises to the next level. */
  readonly plan: LevelPlan;
}

/** What snapshots of level 0 do not hold of the rules. */
export type RecalledRules = Partial<Omit<ClusterRules, 'level'>>;

/** Limits that `Rules` changes, for all who hold them. */
type ChangingLimits = { -readonly [K in keyof StateLimits]: StateLimits[K] };

/**
 * The rules of the cluster as part of the state. Release 0.1 knows none of them: so at level 0 they are in
 * no digest and in no snapshot, and each server has them from its log and its options.
 */
export class Rules {
  /** In force: to be read each time, since a write may change them. */
  readonly limits: StateLimits;
  readonly #limits: ChangingLimits;
  #current: ClusterRules;
  #digest = NO_DIGEST;

  constructor(limits: StateLimits) {
    this.#limits = { ...limits };
    this.limits = this.#limits;
    this.#current = {
      level: 0,
      limits: pick(limits),
      historyId: undefined,
      parentId: undefined,
      plan: 'wait',
    };
  }

  get current(): ClusterRules {
    return this.#current;
  }

  /** Nothing at level 0. */
  get digest(): DigestLanes {
    return this.#digest;
  }

  /** Takes rules in as they are. */
  set(changed: Partial<ClusterRules>): void {
    const rules = { ...this.#current, ...changed };
    Object.assign(this.#limits, pick(rules.limits));
    this.#current = rules;
    this.#digest = rules.level === 0 ? NO_DIGEST : digestOf(rules);
  }

  /**
   * Applies a command: why it is refused, if it is.
   * @throws StateMachineFault for a level that this release does not know: with any other state it would part from the others.
   */
  apply(command: RuleCommand): ErrorCode | undefined {
    const { level, limits } = this.#current;
    switch (command.kind) {
      case 'raiseLevel':
        assert(
          command.level <= LEVEL_MAX,
          `the log raises the feature level to ${command.level}, but this release supports levels up to ${LEVEL_MAX}`,
        );
        if (!arePossible(command.limits)) return 'BAD_ARGUMENTS';
        // A leader may not know that the one before it has raised the level.
        if (command.level > level)
          this.set({ level: command.level, limits: command.limits, ...named(command.history), plan: 'wait' });
        return undefined;
      case 'setLimits': {
        if (level < 1) return 'UNIMPLEMENTED';
        const { valueBytesMax = limits.valueBytesMax, sessionsMax = limits.sessionsMax } = command;
        const changed = { valueBytesMax, sessionsMax };
        if (!arePossible(changed)) return 'BAD_ARGUMENTS';
        this.set({ limits: changed });
        return undefined;
      }
      case 'planLevel':
        this.set({ plan: command.plan });
        return undefined;
      case 'nameHistory':
        if (this.#beginsWith(command)) this.set(named(command));
        return undefined;
    }
  }

  /** A log begins with the first name in it. One that was restored goes on, and begins a history whose parent is the one so far. */
  #beginsWith({ parent }: HistoryName): boolean {
    const { historyId } = this.#current;
    return historyId === undefined || (parent !== undefined && parent.every((byte, i) => byte === historyId[i]));
  }
}

/** Whether a cluster can have these limits. */
export function arePossible({ valueBytesMax, sessionsMax }: ClusterLimits): boolean {
  const isValue = valueBytesMax >= 1 && valueBytesMax <= VALUE_BYTES_LIMIT_MAX;
  return isValue && sessionsMax >= 1 && sessionsMax <= SESSIONS_LIMIT_MAX;
}

function named({ id, parent }: HistoryName): Pick<ClusterRules, 'historyId' | 'parentId'> {
  return { historyId: id, parentId: parent };
}

/** The limits that a cluster can change, out of all. */
export function pick({ valueBytesMax, sessionsMax }: ClusterLimits): ClusterLimits {
  return { valueBytesMax, sessionsMax };
}

function digestOf({ level, limits, historyId, parentId, plan }: ClusterRules): DigestLanes {
  const { valueBytesMax, sessionsMax } = limits;
  const flags = LEVEL_PLANS.indexOf(plan) | (historyId === undefined ? 0 : 4) | (parentId === undefined ? 0 : 8);
  const numbers = [
    level,
    flags,
    lowWord(valueBytesMax),
    highWord(valueBytesMax),
    lowWord(sessionsMax),
    highWord(sessionsMax),
  ];
  const hasher = new WordHasher();
  const words = Int32Array.from([...numbers, ...wordsOf(historyId), ...wordsOf(parentId)]);
  hasher.hash(words, 0, words.length, RULES_TAG, 0, 0);
  return { a: hasher.a, b: hasher.b };
}

/** The same on machines of either byte order. */
function wordsOf(id: Uint8Array | undefined): readonly number[] {
  if (id === undefined) return [0, 0, 0, 0];
  const view = new DataView(id.buffer, id.byteOffset, id.byteLength);
  return [0, 4, 8, 12].map((at) => view.getInt32(at, true));
}
