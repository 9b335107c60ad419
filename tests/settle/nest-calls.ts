/** The calls of `@zkl/nestjs`. They have their own program, because Nest cannot be bundled. */
import { ClusterHealth, Locked, OnlyOne, WhileLeading } from '@zkl/nestjs';
import { scheduleInNest, startNest } from '../sdk/contract/nest.ts';
import type { Call } from './scene.ts';

const nothing = (): void => undefined;

const decorated =
  (decorator: (name: string) => MethodDecorator): Call =>
  async ({ client, name }) => {
    await using app = await startNest(client, decorator(name), nothing);
    await app.call();
  };

export const NEST_CALLS: Readonly<Record<string, Call>> = {
  'ClusterHealth.isHealthy': ({ client }) => new ClusterHealth(client).isHealthy('zkl'),
  'nest.Locked': decorated((name) => Locked(name)),
  'nest.OnlyOne': decorated((name) => OnlyOne(name, { quietMs: 1 })),
  'nest.Scheduled': async ({ client, name }) => {
    await using job = scheduleInNest(client, name, { cron: '0 0 29 2 *' }, nothing);
    await job.ready;
  },
  'nest.WhileLeading': async ({ client, name }) => {
    let onLeading = nothing;
    const leading = new Promise<void>((resolve) => (onLeading = resolve));
    await using _ = await startNest(client, WhileLeading(name), onLeading);
    await leading;
  },
};
