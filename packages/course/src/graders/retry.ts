/** Exercise 9: logs with second copies of requests, applied by the real state machine. */
import type { Command } from '@zkl/wire';
import { bytesOf, Feeder } from '../../../state-machine/src/testing/block-feeder.ts';
import { Random } from '../../../testing/src/virtual-time/random.ts';
import { range } from './notation.ts';
import { scenes, type Scene, type Stage } from './scenes-and-random-runs.ts';

interface Entry {
  readonly id: number;
  readonly confirms?: number;
  readonly fails?: boolean;
  readonly ordered?: boolean;
}

const GUESS: Command = { kind: 'registerGuess', value: bytesOf('x') };
const FAILING: Command = { kind: 'delete', path: '/none', expectedVersion: -1 };

export function gradeRetry(seeds: number): Stage[] {
  const both = (log: (Entry | number)[], why: string): Scene[] => [applies(log, false, why), applies(log, true, why)];
  const next = 'each is the next request, whether the one before is stored or confirmed';
  const lost = 'the first response was lost, and the client still needs it';
  const late = 'the result is deleted, but the request was applied';
  const missing = 'the missing request was lost with the old leader, and the client will send both again';
  return [
    scenes('a new request is applied', [
      ...both([1, 2, 3], next),
      ...both([1, 2, { id: 3, confirms: 1 }], next),
      ...both([1, 2, { id: 3, confirms: 2 }], next),
      applies([2, 4, 1, 3], false, 'requests that are not ordered may overtake each other'),
    ]),
    scenes('a retry gets the first result', [
      ...both([1, 1], lost),
      ...both([1, 2, { id: 3, confirms: 1 }, 2], lost),
      ...both(
        [{ id: 1, fails: true }, { id: 1, fails: true }, 2],
        'a second attempt might succeed after the client has seen the error',
      ),
    ]),
    scenes('a late copy is not applied', [
      ...both([1, { id: 2, confirms: 1 }, 1], late),
      ...both([1, 2, { id: 3, confirms: 2 }, 1], late),
    ]),
    scenes('ordered requests keep their order', [
      applies([1, 3, 2, 3], true, missing),
      applies([2, 1, 2], true, missing),
      applies([1, { id: 3, confirms: 1 }], true, missing),
      applies([1, 3, { id: 2, ordered: true }], false, 'an ordered request must not take effect after a later one'),
      applies([1, 3, { id: 4, ordered: true }], false, 'it directly follows the highest applied request'),
    ]),
    scenes(`it applies ${seeds} random logs`, range(1, seeds).map(randomLog)),
  ];
}

function randomLog(seed: number): Scene {
  const random = new Random(seed);
  const isOrdered = random.chance(0.5);
  const log: Entry[] = [];
  let confirms = 0;
  while (log.length < 8) {
    const outcomes = rightOutcomes(log, isOrdered);
    const hasResponse = log.some(({ id }, index) => id === confirms + 1 && outcomes[index] === 'applied');
    if (hasResponse && random.chance(0.5)) confirms++;
    const id = random.between(Math.max(1, confirms - 1), confirms + 3);
    log.push({ id, confirms: Math.min(confirms, id - 1) });
  }
  return applies(log, isOrdered, 'requests may be lost, repeated and delayed, and each must take effect at most once');
}

/** The rule, as a server would follow it that remembers every request. */
function rightOutcomes(log: readonly Entry[], isOrdered: boolean): string[] {
  const applied = new Set<number>();
  let confirmed = 0;
  return log.map(({ id, confirms = 0, ordered = isOrdered }) => {
    confirmed = Math.max(confirmed, confirms);
    if (applied.has(id)) return id > confirmed ? `result of ${id}` : 'STALE_REQUEST';
    if (ordered && id !== Math.max(0, ...applied) + 1) return 'OUT_OF_ORDER';
    applied.add(id);
    return 'applied';
  });
}

function applies(entries: readonly (Entry | number)[], isOrdered: boolean, why: string): Scene {
  const log = entries.map((entry) => (typeof entry === 'number' ? { id: entry } : entry));
  return {
    given: `the log has these ${isOrdered ? 'ordered ' : ''}requests of one client: ${log.map(describe).join(', ')}`,
    right: rightOutcomes(log, isOrdered).join(', '),
    why,
    run: () => outcomesOf(log, isOrdered).join(', '),
  };
}

function describe({ id, confirms, fails, ordered }: Entry): string {
  const remarks = [confirms && `confirms ${confirms}`, fails && 'a write that fails', ordered && 'ordered'].filter(
    Boolean,
  );
  return remarks.length === 0 ? String(id) : `${id} (${remarks.join(', ')})`;
}

function outcomesOf(log: readonly Entry[], isOrdered: boolean): string[] {
  const feeder = new Feeder();
  return log.map(({ id, confirms = 0, fails, ordered = isOrdered }) => {
    const writeId = { clientId: 'client', requestId: id, answeredThrough: confirms };
    const result = feeder.send(fails ? FAILING : GUESS, { writeId, ordered });
    // A stored result has the zxid of the entry that produced it.
    if (result.zxid.counter < feeder.counter) return `result of ${log[result.zxid.counter - 1]!.id}`;
    return result.kind === 'error' && result.code !== 'NO_NODE' ? result.code : 'applied';
  });
}
