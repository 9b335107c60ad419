import {
  KIND_ADVANCE_SEQUENCE,
  KIND_CREATE_WITH_PARENTS,
  KIND_MASK,
  KIND_PUT,
  KIND_SESSION_ATTACH,
  KIND_SET_LIMITS,
  LEVEL_RELEASES,
  levelOfKind,
} from '@zkl/wire';
import { KIND_PUT_WITH_TTL } from '@zkl/wire/internal';
import { rejected, type Failure } from '../../base/errors/request-failure.ts';
import type { MemberLevel } from './plan-next-step.ts';

/** What `LevelGate` needs from the rest of the server. */
export interface LevelGateDependencies {
  /** The cluster's feature level, as applied on this server. */
  readonly level: () => number;
  /** The feature levels of all members, this server included. */
  readonly members: () => readonly MemberLevel[];
  /** Whether this server has caught up with a leader. Until then, `level` may be outdated. */
  readonly isCurrent: () => boolean;
  /** Whether a new cluster is about to reach its first level. Ask only while `isCurrent` holds. */
  readonly awaitsFirstLevel: () => boolean;
}

/** For each command that needs a feature level, the start of the error message that rejects it. */
const CHANGES: ReadonlyMap<number, string> = new Map([
  [KIND_SET_LIMITS, 'Limits can be changed'],
  [KIND_PUT, 'A put with a value this large or a path this deep can be written'],
  [KIND_PUT_WITH_TTL, 'A put can have a TTL'],
  [KIND_CREATE_WITH_PARENTS, 'The parents of a path this deep can be created'],
  [KIND_ADVANCE_SEQUENCE, 'A counter for sequential names can be advanced'],
  [KIND_SESSION_ATTACH, 'ZooKeeper clients can connect'],
]);

/**
 * Keeps commands above the cluster's feature level out of the log. A server that does not know a
 * command would apply it as a no-op and diverge from the others. Each client write is checked on
 * the server that receives it, and again on the leader, because the forwarding server may run
 * another release.
 */
export class LevelGate {
  readonly #dependencies: LevelGateDependencies;

  constructor(dependencies: LevelGateDependencies) {
    this.#dependencies = dependencies;
  }

  /**
   * The error for a command that is unknown or needs a higher feature level, or undefined if it may
   * be proposed.
   *
   * @param tag - The command's first byte, which holds its kind. Undefined for an empty command,
   *   which other checks reject.
   */
  refusal(tag: number | undefined): Failure | undefined {
    if (tag === undefined) return undefined;
    const kind = tag & KIND_MASK;
    const needed = levelOfKind(kind);
    const { level, members } = this.#dependencies;
    if (needed !== undefined && needed <= level()) return undefined;
    const message =
      needed === undefined
        ? 'This server does not support this kind of write, and did not apply it. Upgrade the servers to the release of the client.'
        : levelNeededMessage(members(), CHANGES.get(kind) ?? 'This can be written', needed);
    return rejected('UNIMPLEMENTED', { message });
  }

  /**
   * Whether it is too early to act on the `refusal` of a command that creates parents. Only a put
   * with a TTL waits for a new cluster's first level, because the others have a fallback.
   */
  isUndecided(tag: number): boolean {
    const { isCurrent, awaitsFirstLevel } = this.#dependencies;
    return !isCurrent() || ((tag & KIND_MASK) === KIND_PUT_WITH_TTL && awaitsFirstLevel());
  }
}

/**
 * The error message for a feature that needs a higher feature level. It names the members that
 * block the level, and the command that raises it.
 */
export function levelNeededMessage(members: readonly MemberLevel[], what: string, level: number): string {
  const release = LEVEL_RELEASES[level] ?? '';
  const away = members.filter(({ connected }) => !connected).map(({ id }) => id);
  const old = members.filter(({ connected, levelMax }) => connected && levelMax < level).map(({ id }) => id);
  const reasons = [
    ...(old.length > 0 ? [`server ${old.join(', ')} must be upgraded to release ${release}`] : []),
    ...(away.length > 0 ? [`server ${away.join(', ')} is not connected`] : []),
  ];
  const why = reasons.length > 0 ? `${reasons.join(', and ')}; then` : 'all servers support it, so';
  return `${what} once the cluster is at feature level ${level}: ${why} "zkl level --now" raises the level.`;
}
