/** Finds a `zkl lock` that would wait for another `zkl lock` which in turn waits for it to exit. */
import { orElse } from '../../base/or-else.ts';
import { listProcesses, type ProcessEntry } from '../../child-process/list-processes.ts';
import type { Context } from '../../framework/context.ts';
import { CommandError } from '../../output/explain-error.ts';

/** The locks that a command runs under. Servers would check a name that starts with `ZKL_`. */
const VARIABLE = '_ZKL_LOCKS';

interface OuterLock {
  readonly path: string;
  readonly isShared: boolean;
  readonly token: string;
  /** The process that holds it. */
  readonly pid: number;
}

function inherited(): OuterLock[] {
  return orElse(() => (JSON.parse(process.env[VARIABLE] ?? '[]') as OuterLock[]).filter(({ pid }) => pid > 0), []);
}

/** The environment variables for a command that runs under a lock of this process. */
export function variablesUnder(path: string, isShared: boolean, token: bigint): Record<string, string> {
  return { [VARIABLE]: JSON.stringify([...inherited(), { path, isShared, token: String(token), pid: process.pid }]) };
}

/** @throws CommandError `NESTED_LOCK` if a wait for the lock could never end. */
export async function refuseNestedLock(context: Context, path: string, isShared: boolean): Promise<void> {
  const outer = inherited();
  const conflicting = outer.filter((lock) => lock.path === path && !(lock.isShared && isShared));
  if (conflicting.length === 0) return;
  const waiting = waitingAncestors(new Set(outer.map(({ pid }) => pid)));
  const tokens = conflicting.filter(({ pid }) => waiting.has(pid)).map(({ token }) => token);
  // The same path in another cluster is another lock. A failed read is left to the lock's calls.
  const client = await context.connection.client();
  const page = await client.listChildren(path, { withStat: true, signal: context.signal }).catch(() => undefined);
  if (page?.children.some(({ stat }) => tokens.includes(String(stat!.czxid))) !== true) return;
  throw new CommandError(
    'NESTED_LOCK',
    `this command runs under the lock ${path}, and would wait for itself`,
    'Run the inner command directly, or pass --wait if the outer command does not wait for it.',
  );
}

/**
 * The ancestors up to a daemon, which starts a new process session, and may yet outlive its parent.
 *
 * @param holders - Processes of `zkl lock`, which start a session for their command themselves.
 */
function waitingAncestors(holders: ReadonlySet<number>): Set<number> {
  const processes = new Map<number, ProcessEntry>(listProcesses().map((entry) => [entry.pid, entry]));
  const ancestors = new Set([process.pid]);
  for (const pid of ancestors) {
    const child = processes.get(pid);
    const parent = child && processes.get(child.parent);
    if (parent && (parent.session === child.session || holders.has(parent.pid))) ancestors.add(parent.pid);
  }
  return ancestors;
}
