/** Races for the data of one znode. The outcomes are those of the calls in each serial order. */
import { AtomicValue, Counter, fencedGet, fencedSet, jsonCodec, type Client } from '@zkl/client-sdk';
import { z } from 'zod';
import type { Race } from './race.ts';

const NUMBER = jsonCodec<number>();
const PAIR = z.object({ x: z.number(), y: z.number() });

const textOf = async (client: Client, path: string): Promise<string> => (await client.get(path)).text();

/** The new znode has the version of the old one. */
async function recreate(client: Client, path: string, data: string): Promise<void> {
  await client.transaction().delete(path).create(path, data).commit();
}

function fencingRaces(state: 'missing' | 'existing'): Race[] {
  const prepare = async (client: Client, path: string): Promise<void> => {
    await client.create(path, 'initial');
    if (state === 'existing') await fencedGet(client, path, 1n);
  };
  return [
    {
      name: `fencedSet and a later holder's fencedSet, token ${state}`,
      outcomes: ['ok | ok | newer', 'BAD_VERSION | ok | newer'],
      async start({ a, b, path }) {
        await prepare(a, path);
        return {
          a: () => fencedSet(a, path, 'older', 1n),
          b: () => fencedSet(b, path, 'newer', 2n),
          end: () => textOf(a, path),
        };
      },
    },
    {
      name: `fencedSet and a later holder's fencedGet, token ${state}`,
      outcomes: ['ok | older | older', 'BAD_VERSION | initial | initial'],
      async start({ a, b, path }) {
        await prepare(a, path);
        return {
          a: () => fencedSet(a, path, 'older', 1n),
          b: async () => (await fencedGet(b, path, 2n)).text(),
          end: () => textOf(a, path),
        };
      },
    },
  ];
}

/** The calls that add to a number, which starts at 0. Each resolves with the sum. */
const ADDERS: Readonly<Record<string, (client: Client, path: string, by: number) => Promise<unknown>>> = {
  update: async (client, path, by) =>
    (await client.node(path, NUMBER).update((sum = 0) => sum + by, { create: true })).value,
  'Counter.add': (client, path, by) => new Counter(client, path).add(by),
  'AtomicValue.update': async (client, path, by) =>
    (await new AtomicValue(client, path, NUMBER).update((sum = 0) => sum + by)).value,
};

const ADDER_RACES = Object.entries(ADDERS).flatMap(([call, add]) => {
  const against =
    (rival: (client: Client, path: string) => Promise<unknown>, stored?: string): Race['start'] =>
    async ({ a, b, path }) => {
      if (stored !== undefined) await a.create(path, stored);
      return { a: () => add(a, path, 1), b: () => rival(b, path), end: () => textOf(a, path) };
    };
  return [
    {
      name: `${call} twice, znode missing`,
      outcomes: ['1 | 3 | 3', '3 | 2 | 3'],
      start: against((b, path) => add(b, path, 2)),
    },
    {
      name: `${call} twice, znode existing`,
      outcomes: ['11 | 13 | 13', '13 | 12 | 13'],
      start: against((b, path) => add(b, path, 2), '10'),
    },
    {
      name: `${call} of a znode that is deleted`,
      outcomes: ['11 | ok | NO_NODE', '1 | ok | 1'],
      start: against(async (b, path) => void (await b.delete(path)), '10'),
    },
    {
      name: `${call} of a znode that is recreated`,
      outcomes: ['11 | ok | 20', '21 | ok | 21'],
      start: against((b, path) => recreate(b, path, '20'), '10'),
    },
  ];
});

function editRaces(state: 'missing' | 'existing'): Race[] {
  const initial = { x: 0, y: 0 };
  const prepare = async (client: Client, path: string): Promise<void> => {
    if (state === 'existing') await client.node(path, PAIR).create(initial);
  };
  return [
    {
      name: `compareAndSet twice, znode ${state}`,
      outcomes: ['true | false | {"x":1,"y":0}', 'false | true | {"x":0,"y":1}'],
      async start({ a, b, path }) {
        await prepare(a, path);
        const seen = await new AtomicValue(a, path, PAIR).get();
        return {
          a: () => new AtomicValue(a, path, PAIR).compareAndSet(seen, { x: 1, y: 0 }),
          b: () => new AtomicValue(b, path, PAIR).compareAndSet(seen, { x: 0, y: 1 }),
          end: () => textOf(a, path),
        };
      },
    },
  ];
}

export const VALUE_RACES: readonly Race[] = [
  ...fencingRaces('missing'),
  ...fencingRaces('existing'),
  {
    name: 'fencedSet of a znode that a later holder recreates',
    outcomes: ['ok | ok | newer', 'BAD_VERSION | ok | newer'],
    async start({ a, b, path }) {
      await a.create(path);
      await fencedGet(a, path, 1n);
      return {
        a: () => fencedSet(a, path, 'older', 1n),
        async b() {
          await b.transaction().deleteRecursive(path).create(path).commit();
          await fencedSet(b, path, 'newer', 2n);
        },
        end: () => textOf(a, path),
      };
    },
  },
  ...ADDER_RACES,
  ...editRaces('missing'),
  ...editRaces('existing'),
  {
    name: 'compareAndSet of a znode that is recreated',
    outcomes: ['true | ok | 20', 'false | ok | 20'],
    async start({ a, b, path }) {
      const seen = await a.create(path, '10');
      return {
        a: () => new AtomicValue(a, path, z.number()).compareAndSet(seen, 11),
        b: () => recreate(b, path, '20'),
        end: () => textOf(a, path),
      };
    },
  },
];
