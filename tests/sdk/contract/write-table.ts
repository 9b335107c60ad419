/** The column of the table about calls that store something, and that a program may not await. */
import * as zkl from '@zkl/client-sdk';
import type { Client } from '@zkl/client-sdk';
import { OnlyOne } from '@zkl/nestjs';
import { zklCoordinator } from '@zkl/node-cron';
import { z } from 'zod';
import { NEVER_MS } from '../../support/until.ts';
import { startNest } from './nest.ts';
import { nothing } from './rules.ts';
import { RARELY, type TABLE } from './table.ts';

/** Prepares a call. It leaves out every parent znode that the recipe can create. */
export type Write = (client: Client) => Promise<Call> | Call;
type Call = () => Promise<unknown>;

const command =
  (name: 'pause' | 'resume' | 'remove' | 'runNow'): Write =>
  async (client) => {
    await using job = zkl.schedule(client, 'w', RARELY, nothing);
    await job.ready;
    const schedules = new zkl.Schedules(client);
    if (name === 'resume') await schedules.pause('w');
    return () => schedules[name]('w');
  };

const IN_BACKGROUND = 'it keeps its znode in the background, with a session of its own';

/** Has at least the rows of {@link TABLE} that hand no work on. */
export const WRITE_TABLE: Partial<Record<keyof typeof TABLE, Readonly<Record<string, Write>> | string>> = {
  schedule: {
    pause: command('pause'),
    resume: command('resume'),
    remove: command('remove'),
    runNow: command('runNow'),
  },
  'only-one': { turn: (client) => zkl.onlyOne(client, 'w', { quietMs: NEVER_MS }, nothing) },
  queue: {
    enqueue: (client) => () => zkl.enqueue(client, '/w/x', 'x'),
    put: (client) => client.session().then((session) => () => new zkl.Queue(session, '/w/x').put('x')),
  },
  'live-value': {
    async update(client) {
      const live = await zkl.liveValue(client, '/w/x', { schema: z.number(), default: 0 });
      return () => Promise.all([1, 2, 3].map((value) => live.update(() => value)));
    },
  },
  group: {
    join: (client) => client.session().then((session) => () => new zkl.Group(client, '/w/x').join(session, 'y')),
  },
  'service-discovery': IN_BACKGROUND,
  'persistent-ephemeral': IN_BACKGROUND,
  barrier: { lift: (client) => client.put('/gate', '').then(() => () => new zkl.Barrier(client, '/gate').lift()) },
  claim: { claim: (client) => () => zkl.claim(client, '/w/x/y', { keepMs: 3_600_000 }) },
  fencing: { fencedSet: (client) => client.put('/w', '').then(() => () => zkl.fencedSet(client, '/w', 'x', 1n)) },
  counter: { add: (client) => () => new zkl.Counter(client, '/hits').add() },
  'nestjs @OnlyOne': {
    turn: async (client) => (await startNest(client, OnlyOne('w', { quietMs: NEVER_MS }), nothing)).call,
  },
  'nestjs ClusterHealth': 'only reads',
  'node-cron': { shouldRun: (client) => async () => zklCoordinator(client).shouldRun('w', NEVER_MS) },
};
