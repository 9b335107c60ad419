import { CREATE_MODES, isSequential, TTL_MS_MAX, type ChildrenQuery, type CreateMode } from '@zkl/wire';
import type { ChildrenOptions, CreateModeOptions } from '../../base/api/call-options.ts';
import { badArguments, flag, describeValue, integerOption } from '../../base/options/validate.ts';
import type { Caller } from '../../engine/caller.ts';
import { requirePath } from '../../base/options/path.ts';

/** The maximum number of children per page. */
const PAGE_SIZE_MAX = 10_000;
const PAGE_SIZE_DEFAULT = 1_000;

const SEQUENTIAL: Readonly<Partial<Record<CreateMode, CreateMode>>> = {
  persistent: 'persistentSequential',
  ephemeral: 'ephemeralSequential',
  ttl: 'ttlSequential',
};

/** @throws {@link BadArgumentsError} if the options conflict. */
export function resolveCreateMode(options: CreateModeOptions): {
  readonly mode: CreateMode;
  readonly ttlMs: number | undefined;
} {
  const { ttlMs } = options;
  let mode: CreateMode = options.mode ?? (ttlMs === undefined ? 'persistent' : 'ttl');
  if (!CREATE_MODES.includes(mode))
    throw badArguments(`Invalid mode: ${describeValue(mode)}`, `Valid modes: ${CREATE_MODES.join(', ')}`);
  if (flag('sequential', options.sequential, false)) {
    const sequential = SEQUENTIAL[mode] ?? (mode.endsWith('Sequential') ? mode : undefined);
    if (sequential === undefined) throw badArguments(`A ${mode} znode cannot be sequential`);
    mode = sequential;
  }
  if (mode !== 'ttl' && mode !== 'ttlSequential') {
    if (ttlMs !== undefined) throw badArguments(`ttlMs cannot be used with the mode ${mode}`);
    return { mode, ttlMs: undefined };
  }
  if (ttlMs === undefined) throw badArguments('A TTL znode needs the option ttlMs');
  return { mode, ttlMs: integerOption('ttlMs', ttlMs, 1, TTL_MS_MAX, 1) };
}

/** Checks that an ephemeral znode is created by a session. @throws {@link BadArgumentsError} */
export function requireSessionFor(caller: Caller, mode: CreateMode, path: string): void {
  if (caller.hasSession || (mode !== 'ephemeral' && mode !== 'ephemeralSequential')) return;
  throw badArguments('An ephemeral znode needs a session', 'Call create on the result of client.session()', path);
}

/** @throws {@link BadArgumentsError} */
export function requireIfAbsent(given: unknown, mode: CreateMode): boolean {
  const ifAbsent = flag('ifAbsent', given, false);
  if (ifAbsent && isSequential(mode)) throw badArguments('ifAbsent cannot be used with a sequential znode');
  return ifAbsent;
}

/**
 * Builds the query for a page of children, without applying the chroot.
 *
 * @throws {@link BadArgumentsError}
 */
export function childrenQuery(
  path: string,
  options: Pick<ChildrenOptions, 'startAfter' | 'withStat' | 'withData' | 'pageSize'>,
): ChildrenQuery {
  requirePath(path);
  return {
    kind: 'children',
    path,
    startAfter: requireName(options.startAfter),
    withStat: flag('withStat', options.withStat, false),
    withData: flag('withData', options.withData, false),
    pageSize: integerOption('pageSize', options.pageSize, 1, PAGE_SIZE_MAX, PAGE_SIZE_DEFAULT),
  };
}

/** An expected version, -1 for any. @throws {@link BadArgumentsError} */
export function requireVersion(version: unknown): number {
  return integerOption('version', version, -1, 0x7fff_ffff, -1);
}

function requireName(name: unknown): string {
  if (name === undefined) return '';
  if (typeof name !== 'string' || name.includes('/'))
    throw badArguments(`Invalid startAfter: ${describeValue(name)}`, 'Pass the name of a child, without a slash');
  return name;
}
