/** Every row in a busy client, with a function that fails, and with a parent znode missing. */
import { claim, Counter, type Client } from '@zkl/client-sdk';
import { describe, expect, it } from 'vitest';
import { BACKLOG_TRIPS, inVirtualTime, type Scene } from './virtual-time.ts';
import type { Handover } from './handover-rules.ts';
import { HANDOVER_TABLE } from './handover-table.ts';
import { outcomeOf } from './rules.ts';
import { locked } from './table.ts';
import { WRITE_TABLE, type Write } from './write-table.ts';

interface Condition {
  readonly isBusy?: boolean;
  readonly fails?: boolean;
  readonly lacksParent?: boolean;
}

const CONDITIONS: readonly (readonly [string, Condition])[] = [
  ['in a busy client', { isBusy: true }],
  ['with a function that fails', { fails: true }],
  ['with a parent missing', { lacksParent: true }],
  ['with all three', { isBusy: true, fails: true, lacksParent: true }],
];

/** The rows that run a function. All others wait for every update of their client. */
const FUNCTIONS = /^(with-lock|run-once|schedule|nestjs @Locked|nestjs @Scheduled|redlock using)/;
/** The rows whose program hands work on by a call of its own, which it makes after a `catch`. */
const EXPLICIT = /^(lease|redlock v4|barrier|double-barrier|queue (put|enqueue|ack))|record|failure|closed session/;
/** An item keeps its place among the writes of recipes, instead of waiting for them. */
const ITEMS = /^queue (put|enqueue)/;
/** The writes that wait for the updates of other code themselves. */
const BEHIND_UPDATES = /^(queue|barrier|counter)/;

/** For the giver's own writes, the handover, and the start of a receiver that has no session. */
const TRIPS_MAX = 24;

function cellsOf<T>(table: Readonly<Record<string, Readonly<Record<string, T>> | string>>): [string, T][] {
  return Object.entries(table).flatMap(([name, cell]) =>
    typeof cell === 'string' ? [] : Object.entries(cell).map(([way, each]): [string, T] => [`${name} ${way}`, each]),
  );
}

/** Resolves with the round trips from the giver's last step to the start of the receiver. */
async function handOn(
  scene: Scene,
  { give, receive, scenes }: Handover,
  { isBusy, fails }: Condition,
  write: Write,
): Promise<number> {
  const [giver, receiver] = await Promise.all([scene.client(), scene.client()]);
  const call = await write(giver);
  if (isBusy) scene.keepBusy(giver);
  const started = Promise.withResolvers<void>();
  let endTrips: number | undefined;
  let written: unknown = 'pending';
  const given = outcomeOf(
    give(giver, async () => {
      if (endTrips !== undefined) return;
      started.resolve();
      await scene.sleep(TRIPS_MAX);
      endTrips = scene.nowTrips;
      void outcomeOf(call()).then((outcome) => (written = outcome));
      if (fails) throw new Error('A step has failed');
    }),
  );
  await (scenes?.[0] === 'late receiver' ? given : started.promise);
  const seen = Promise.withResolvers<{ written: unknown; trips: number }>();
  receive(receiver, async () => seen.resolve({ written, trips: scene.nowTrips - endTrips! })).catch(seen.reject);
  const result = await seen.promise;
  expect(result.written).toBe('resolved');
  if (!fails) expect(await given).toBe('resolved');
  expect(scene.warnings).not.toContain('handover_timed_out');
  return result.trips;
}

it('every row hands work on, or is in the table of writes', () => {
  const others = Object.entries(HANDOVER_TABLE).filter(([, cell]) => typeof cell === 'string');
  expect(others.filter(([name]) => !(name in WRITE_TABLE))).toEqual([]);
});

describe.each(cellsOf(HANDOVER_TABLE))('%s follows the writes of its work', (name, handover) => {
  it.each(CONDITIONS)('%s', (_, condition) =>
    inVirtualTime(async (scene) => {
      const write = (client: Client) => (): Promise<unknown> =>
        condition.lacksParent && !ITEMS.test(name)
          ? claim(client, '/w/x/y/z', { keepMs: 3_600_000 })
          : Promise.all([1, 2, 3].map(() => new Counter(client, '/own').add()));
      const fails = condition.fails === true && !EXPLICIT.test(name);
      const trips = await handOn(scene, handover, { ...condition, fails }, write);
      expect(trips).toBeLessThan(TRIPS_MAX + (condition.isBusy && !FUNCTIONS.test(name) ? BACKLOG_TRIPS : 0));
    }),
  );
});

describe.each(cellsOf(WRITE_TABLE))('%s has settled before the next holder starts', (name, write) => {
  it.each(CONDITIONS)('%s', (_, condition) =>
    inVirtualTime(async (scene) => {
      if (!condition.lacksParent) await (await scene.client()).put('/w/x/items', '');
      const trips = await handOn(scene, { give: locked, receive: locked }, condition, write);
      expect(trips).toBeLessThan(TRIPS_MAX + (condition.isBusy && BEHIND_UPDATES.test(name) ? BACKLOG_TRIPS : 0));
    }),
  );
});
