/**
 * A hot reload evaluates a module again without stopping the old version, which keeps its
 * leadership, its partitions or its announcement. The new code then waits for its own process, and
 * this file reports that. `lock-queue/self-deadlock.ts` does so for locks.
 */
import { backgroundTimeout } from '../../../base/runtime/keep-process-alive.ts';
import { diagnosticsOf, drainOf, internalsOf } from '../internals-of.ts';

interface Run {
  readonly closing: AbortSignal;
}

/** The runs are global, because a reload may evaluate this module again as well. */
const RUNS = Symbol.for('zkl.runs');

/**
 * Registers a run of a recipe, and reports it if an earlier run at the same path continues beside
 * it for the client's timeout. Returns the function to call, once, when the run has finished.
 */
export function trackRun(client: object, path: string): () => void {
  const { namespace } = internalsOf(client);
  if (namespace === undefined) return () => undefined;
  const all = ((globalThis as { [RUNS]?: Map<string, Set<Run>> })[RUNS] ??= new Map<string, Set<Run>>());
  const key = namespace + path;
  const runs = all.get(key) ?? new Set();
  const own: Run = { closing: drainOf(client).closing };
  const [first = own] = runs;
  all.set(key, runs.add(own));
  const diagnostics = diagnosticsOf(client);
  const check = (): void => {
    if (!runs.has(first) || first.closing.aborted) return;
    diagnostics.report(
      { event: 'waits_for_itself', path },
      `This process waits for itself at ${path}: an earlier call is still running. After a hot reload, close the client of the old module`,
    );
  };
  const timer = first === own ? undefined : backgroundTimeout(check, diagnostics.timeoutMs);
  return () => {
    clearTimeout(timer);
    runs.delete(own);
    if (runs.size === 0) all.delete(key);
  };
}
