import type { WatchStep } from '@zkl/client-sdk';
import type { HistoryRecord } from '../history/record.ts';
import type { CommittedLog } from '../shared/committed-log.ts';
import { textOf } from '../shared/committed-log.ts';
import type { WatchRecord } from './checker-records.ts';

/** The parent of the ephemeral znodes that simulated clients create. */
const EPHEMERALS = '/e/';

/** Records what all clients saw during a simulation, as input for the history checker. */
export class WorldHistory {
  readonly #records: HistoryRecord[] = [];
  /** Writes without a response yet. Those of a client that dies stay here. */
  readonly #open = new Set<object>();

  /**
   * Records the start of a call. Pass its response to the returned function. A read that gets no
   * response is left out of the history.
   */
  begin(asked: object, isWrite: boolean): (answer: object) => void {
    if (isWrite) this.#open.add(asked);
    return (answer) => {
      this.#open.delete(asked);
      this.#records.push({ ...asked, ...answer } as HistoryRecord);
    };
  }

  onStep(watch: WatchRecord, step: WatchStep, at: number): void {
    const own = { kind: 'watch', client: watch.client.name, watch: watch.name, at } as const;
    const zxid = Number(step.zxid);
    if (step.kind === 'progress') this.#records.push({ ...own, event: 'progress', zxid });
    else if (step.kind === 'reset') {
      const nodes = step.reset.nodes.map(({ path, stat, data }) => ({
        path,
        version: stat.version,
        ...(data === undefined ? {} : { value: textOf(data) }),
      }));
      this.#records.push({ ...own, event: 'reset', zxid, nodes });
    } else {
      const events = step.events.map(({ type, path, stat, data, previousData }) => ({
        type,
        path,
        ...(stat === undefined ? {} : { version: stat.version }),
        ...(data === undefined ? {} : { value: textOf(data) }),
        ...(previousData === undefined ? {} : { previous: textOf(previousData) }),
      }));
      this.#records.push({ ...own, event: 'batch', zxid, events });
    }
  }

  onWatch(watch: WatchRecord, since: number, at: number): void {
    const { client, name, path, scope, types } = watch;
    const filter = types.length === 0 ? {} : { types };
    this.#records.push({
      kind: 'watch',
      event: 'opened',
      client: client.name,
      watch: name,
      path,
      scope,
      since,
      at,
      ...filter,
    });
  }

  /** All records, including the ends of sessions, which come from the committed log. */
  records(committed: CommittedLog): readonly HistoryRecord[] {
    const ends = [...committed.sessions.values()].flatMap(({ id, endedAt }): HistoryRecord[] => {
      if (endedAt === undefined) return [];
      return [{ kind: 'session', client: 'world', session: id, at: 0, event: 'ended', zxid: endedAt }];
    });
    return [...this.#records, ...([...this.#open] as HistoryRecord[]), ...ends, ...stepsOf(committed)];
  }
}

/**
 * Records for the ephemeral znodes that the leader deleted in batches before it ended a session
 * that owned many. The znodes of recipes are not part of the history.
 */
function stepsOf({ changes }: CommittedLog): HistoryRecord[] {
  return changes.flatMap(({ type, owner, path, zxid, isByLeader }): HistoryRecord[] => {
    if (type !== 'deleted' || owner === 0 || !isByLeader || !path.startsWith(EPHEMERALS)) return [];
    return [{ kind: 'delete', client: 'cluster', path, start: 0, end: Number.MAX_SAFE_INTEGER, zxid }];
  });
}
