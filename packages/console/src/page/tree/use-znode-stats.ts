import type { Stat } from '@zkl/client-sdk/web';
import { useEffect, useRef, useState } from 'preact/hooks';
import { repeat } from '../app-shell/poll-while-visible.ts';
import { LOCAL } from '../app-shell/connection.ts';

const REFRESH_MS = 1_000;
/** How soon a row that has come into view gets its stat. */
const CHECK_MS = 80;
/** The limit of one `multiRead`. */
const READS_MAX = 128;

export interface RowStats {
  /** Undefined for a znode that is missing or may not be read. */
  readonly byPath: ReadonlyMap<string, Stat | undefined>;
  /** The znodes whose data changed between the last two reads. */
  readonly changed: ReadonlySet<string>;
  /** `no-leader`: the server knows of no leader. `failed`: the last read failed. */
  readonly state: 'current' | 'no-leader' | 'failed';
}

/** Polls the stats of the visible rows, so that changes to other znodes cost nothing. */
export function useStats(paths: readonly string[]): RowStats {
  const [stats, setStats] = useState<RowStats>({ byPath: new Map(), changed: new Set(), state: 'current' });
  const visible = useRef(paths);
  visible.current = paths;
  useEffect(() => {
    let previous = stats.byPath;
    let readAtMs = -Infinity;
    let lastWanted: readonly string[] = [];
    return repeat(async (client, signal) => {
      const wanted = visible.current;
      // During a drag, the rows would be gone before their stats arrive.
      const isMoving = lastWanted.length > 1 && !wanted.some((path) => lastWanted.includes(path));
      lastWanted = wanted;
      const isComplete = isMoving || wanted.every((path) => previous.has(path));
      if (isComplete && performance.now() - readAtMs < REFRESH_MS) return;
      readAtMs = performance.now();
      const byPath = new Map<string, Stat | undefined>();
      let state: RowStats['state'] = 'current';
      try {
        for (let start = 0; start < wanted.length; start += READS_MAX) {
          const reads = wanted.slice(start, start + READS_MAX).map((path) => ({ exists: path }));
          const { answers, leaderId } = await client.multiRead(reads, { ...LOCAL, signal });
          answers.forEach((answer, index) =>
            byPath.set(reads[index]!.exists, answer.kind === 'exists' ? answer.stat : undefined),
          );
          if (leaderId === 0) state = 'no-leader';
        }
      } catch {
        for (const path of wanted) byPath.set(path, previous.get(path));
        state = 'failed';
      }
      if (signal.aborted) return;
      const hasChanged = (path: string): boolean => {
        const [before, after] = [previous.get(path), byPath.get(path)];
        return before !== undefined && after !== undefined && before.mzxid !== after.mzxid;
      };
      setStats({ byPath, changed: new Set(wanted.filter(hasChanged)), state });
      previous = byPath;
    }, CHECK_MS);
  }, []);
  return stats;
}
