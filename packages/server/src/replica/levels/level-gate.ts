import { KIND_MASK, KIND_SET_LIMITS, LEVEL_RELEASES, levelOfKind } from '@zkl/wire';
import { rejected, type Failure } from '../../base/failure.js';
import type { MemberLevel } from './next-step.js';

/** What the gate needs to know. */
export interface LevelGateDependencies {
  /** Of the cluster, as it is applied here. */
  readonly level: () => number;
  /** All members, this server among them. */
  readonly members: () => readonly MemberLevel[];
}

/** What cannot be done below its level, in the words of an error. */
const CHANGES: ReadonlyMap<number, string> = new Map([[KIND_SET_LIMITS, 'Limits can be changed']]);

/**
 * Keeps commands out of the log that not every server would understand: one that does not know a
 * kind would answer as if nothing had been asked, and go on with another state than the others. All
 * writes of clients pass here where they come in, and again on the leader, which other releases
 * forward to.
 */
export class LevelGate {
  readonly #dependencies: LevelGateDependencies;

  constructor(dependencies: LevelGateDependencies) {
    this.#dependencies = dependencies;
  }

  /**
   * Why a command may not stand in the log, or not yet; undefined when it may.
   *
   * @param tag - Its first byte, which holds its kind. None: it is empty, which others tell.
   */
  refusal(tag: number | undefined): Failure | undefined {
    if (tag === undefined) return undefined;
    const kind = tag & KIND_MASK;
    const needed = levelOfKind(kind);
    const { level, members } = this.#dependencies;
    if (needed !== undefined && needed <= level()) return undefined;
    const message =
      needed === undefined
        ? 'This server does not know this kind of write, and has not passed it on: upgrade the servers to the release of the client.'
        : missingWords(members(), CHANGES.get(kind) ?? 'This can be written', needed);
    return rejected('UNIMPLEMENTED', { message });
  }
}

/**
 * Why something cannot be had yet: which members stand in the way of the level that it needs, and
 * what raises it.
 */
export function missingWords(members: readonly MemberLevel[], what: string, level: number): string {
  const release = LEVEL_RELEASES[level] ?? '';
  const away = members.filter(({ connected }) => !connected).map(({ id }) => id);
  const old = members.filter(({ connected, levelMax }) => connected && levelMax < level).map(({ id }) => id);
  const reasons = [
    ...(old.length > 0 ? [`server ${old.join(', ')} must be upgraded to release ${release}`] : []),
    ...(away.length > 0 ? [`server ${away.join(', ')} is away`] : []),
  ];
  const why = reasons.length > 0 ? `${reasons.join(', and ')}; then` : 'all servers know it, so';
  return `${what} once the cluster is at level ${level}: ${why} "zkl level --now" brings it there.`;
}
