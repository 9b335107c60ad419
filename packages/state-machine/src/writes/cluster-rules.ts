import {
  LEVEL_MAX,
  LEVEL_OF_LONG_PATHS,
  LEVEL_PLANS,
  PATH_BYTES_MAX,
  SESSIONS_LIMIT_MAX,
  VALUE_BYTES_LIMIT_MAX,
  type ClusterLimits,
  type ErrorCode,
  type HistoryName,
  type LevelPlan,
  type RuleCommand,
} from '@zkl/wire';
import { assert } from '../assert.ts';
import { type DigestLanes, WordHasher } from '../store/hash.ts';
import type { StateLimits } from '../limits.ts';
import { highWord, lowWord } from '../store/node-fields.ts';

/** Distinguishes the hash of the rules from the hashes of other parts of the state. */
const RULES_TAG = 105;
const NO_DIGEST: DigestLanes = { a: 0, b: 0 };

/** The cluster-wide settings that all servers apply. */
export interface ClusterRules {
  /**
   * The feature level, which determines what the log and snapshots may contain. See
   * `feature-levels.ts` in `@zkl/wire`.
   */
  readonly level: number;
  /**
   * The current limits: this server's own options at level 0, and replicated state from level 1 on.
   */
  readonly limits: ClusterLimits;
  /**
   * The cluster UUID. Undefined until one is assigned, and after loading a level 0 snapshot, which
   * does not contain it (see `ZnodeStateMachine.recall`).
   */
  readonly historyId: Uint8Array | undefined;
  /** The UUID of the cluster that this one was restored from. */
  readonly parentId: Uint8Array | undefined;
  /** When the cluster moves to the next feature level. */
  readonly plan: LevelPlan;
}

/** The rules that level 0 snapshots do not contain, and that the server stores separately. */
export type RecalledRules = Partial<Omit<ClusterRules, 'level'>>;

/**
 * Holds the cluster's rules as part of the state. The digests and snapshots of level 0 have no
 * place for them, so at that level each server derives them from its log and its options.
 */
export class Rules {
  /**
   * The current limits. The object is updated in place, so all its holders see changes. Do not
   * cache the values, because a write may change them.
   */
  readonly limits: StateLimits;
  #current: ClusterRules;
  #digest = NO_DIGEST;

  constructor(limits: StateLimits) {
    this.limits = { ...limits };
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

  /** The maximum length of the path of a write, which depends on the feature level. */
  get pathBytesMax(): number {
    return this.#current.level >= LEVEL_OF_LONG_PATHS ? PATH_BYTES_MAX : this.limits.pathBytesMax;
  }

  /** The hash of the cluster-wide settings, for the state digest. Zero at feature level 0. */
  get digest(): DigestLanes {
    return this.#digest;
  }

  /** Updates the cluster-wide settings without validating them. */
  set(changed: Partial<ClusterRules>): void {
    const rules = { ...this.#current, ...changed };
    Object.assign(this.limits, pick(rules.limits));
    this.#current = rules;
    this.#digest = rules.level === 0 ? NO_DIGEST : digestOf(rules);
  }

  /**
   * Applies a command. Returns an error code if the command is rejected.
   *
   * @throws StateMachineFault if this release does not support the new level. Continuing would make
   *   this server's state diverge from the others.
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
        // A new leader may propose a feature level that its predecessor has already raised the
        // cluster to.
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

  /**
   * Whether a `nameHistory` command takes effect. The first UUID in a log wins. A restored cluster
   * continues the log, so a later UUID is accepted only if its parent is the current UUID.
   */
  #beginsWith({ parent }: HistoryName): boolean {
    const { historyId } = this.#current;
    return historyId === undefined || (parent !== undefined && parent.every((byte, i) => byte === historyId[i]));
  }
}

/** Whether these limits are within the allowed ranges. */
export function arePossible({ valueBytesMax, sessionsMax }: ClusterLimits): boolean {
  const isValue = valueBytesMax >= 1 && valueBytesMax <= VALUE_BYTES_LIMIT_MAX;
  return isValue && sessionsMax >= 1 && sessionsMax <= SESSIONS_LIMIT_MAX;
}

function named({ id, parent }: HistoryName): Pick<ClusterRules, 'historyId' | 'parentId'> {
  return { historyId: id, parentId: parent };
}

/** Selects the limits that a running cluster can change. */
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

/** Converts a UUID to four words, independently of the machine's byte order. */
function wordsOf(id: Uint8Array | undefined): readonly number[] {
  if (id === undefined) return [0, 0, 0, 0];
  const view = new DataView(id.buffer, id.byteOffset, id.byteLength);
  return [0, 4, 8, 12].map((at) => view.getInt32(at, true));
}
