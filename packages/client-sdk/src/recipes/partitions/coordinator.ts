import type { Mirror } from '../../base/api/mirror.ts';
import type { Session } from '../../client/api/session.ts';
import { isZklError } from '../../base/api/zkl-error.ts';
import { deferCleanup } from '../internal/defer-cleanup.ts';
import { pause } from '../internal/retry.ts';
import { RECIPE_CALL_OPTIONS } from '../internal/ownership/own-znode.ts';
import { assignPartitions, candidatesOf, type Assignment, type WorkerRecord } from './assignor.ts';
import { formatAssignment, parseAssignment, parseWorker, WORKER_PREFIX } from './znode-json-formats.ts';
import { untilAborted } from '../internal/until-aborted.ts';
import { IGNORED_BY_HANDOVERS } from '../../base/call-markers/ignored-by-handovers.ts';

/**
 * Keeps the assignment in the znode `path` up to date with the workers, which are its children.
 * Only the oldest worker runs this, so a join or a leave causes one write of the assignment.
 *
 * @param delayMs - How long to collect further changes before each write.
 * @throws when the signal is aborted, or a call fails. It never resolves.
 */
export async function coordinate(session: Session, path: string, delayMs: number, signal: AbortSignal): Promise<never> {
  const mirror = await session.mirror(path, { ...IGNORED_BY_HANDOVERS, signal });
  await using _ = deferCleanup(() => mirror.close());
  let changed = Promise.withResolvers<void>();
  // Workers ignore data that is not an assignment, so the last valid one stays in effect.
  const read = (): Assignment | undefined => parseAssignment(mirror.get(mirror.path)?.text() ?? '');
  let current: Assignment = read() ?? new Map();
  mirror.onChange(({ paths }) => {
    if (paths.includes(mirror.path)) current = read() ?? current;
    changed.resolve();
  });
  for (;;) {
    await pause(mirror.signal, delayMs);
    mirror.signal.throwIfAborted();
    changed = Promise.withResolvers<void>();
    await untilAborted(rebalance(session, mirror, current), signal);
    await untilAborted(changed.promise, mirror.signal);
  }
}

async function rebalance(session: Session, mirror: Mirror, current: Assignment): Promise<void> {
  const stored = mirror.get(mirror.path);
  if (stored === undefined) return;
  const next = formatAssignment(assignPartitions(candidatesOf(mirror.path, workersIn(mirror), current), current));
  if (next === stored.text()) return;
  try {
    await session.set(mirror.path, next, { ...RECIPE_CALL_OPTIONS, mzxid: stored.stat.mzxid });
  } catch (error) {
    // The mirror is behind, and its next change causes another attempt.
    if (!isZklError(error, 'BAD_VERSION') && !isZklError(error, 'NO_NODE')) throw error;
  }
}

/** The workers, oldest first. Those with equal data share one record, which is parsed once. */
function workersIn(mirror: Mirror): Map<string, WorkerRecord> {
  const parsed = new Map<string, WorkerRecord | undefined>();
  const workers = new Map<string, WorkerRecord>();
  for (const name of mirror.children(mirror.path)) {
    if (!name.startsWith(WORKER_PREFIX)) continue;
    const text = mirror.get(`${mirror.path}/${name}`)!.text();
    const record = parsed.get(text) ?? parseWorker(text);
    parsed.set(text, record);
    if (record !== undefined) workers.set(name, record);
  }
  return workers;
}
