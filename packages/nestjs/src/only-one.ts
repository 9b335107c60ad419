import type { Client } from '@zkl/client-sdk';
import { checkSetupArguments, drainOf } from '@zkl/client-sdk/internal';
import { onlyOne, type OnlyOneOptions } from '@zkl/client-sdk/recipes/only-one';
import { BackgroundWork } from './background-work.ts';
import { clientOf, giveOptional } from './client-injection.ts';
import { ONLY_ONE } from './scheduled.ts';
import { wrapMethod, type AnyMethod } from './wrap-method.ts';

/** The metadata key under which `@Interval` of `@nestjs/schedule` stores its period. */
const INTERVAL = 'SCHEDULE_INTERVAL_OPTIONS';
/** The property in which Nest injects the application's {@link BackgroundWork}. */
const background = Symbol('the background work of @zkl/nestjs');

/**
 * Runs a `@Cron` or `@Interval` method on only one instance each time it is due. On the other
 * instances, and on one that is shutting down, the call resolves with undefined.
 *
 * If the method fails or its instance dies, no other instance runs the job until the next scheduled
 * time. If the cluster does not respond in time, the call rejects with a {@link ZklError} and the
 * method does not run. For a job that must not be missed, use `@Scheduled` instead.
 *
 * @param name - The name of the job, without a slash.
 * @param options - `quietMs`: how long other runs are skipped after a run has started. With
 *   `@Cron`, use about half the time between runs. With `@Interval` it is raised to 90 % of the
 *   interval, because each instance counts from its own start and so calls at a different time.
 *
 * @example
 * ```ts
 * import { Injectable } from '@nestjs/common';
 * import { OnlyOne } from '@zkl/nestjs';
 *
 * @Injectable()
 * class Reports {
 *   // With @Cron('0 * * * *') above it.
 *   @OnlyOne('report', { quietMs: 1_800_000 })
 *   async send(): Promise<void> {}
 * }
 * ```
 */
export function OnlyOne(name: string, options: OnlyOneOptions): MethodDecorator {
  checkSetupArguments('OnlyOne(name, options)', options, arguments[2]);
  const decorate = wrapMethod((method, called, decorated) => {
    // Validate the options now, so that mistakes are reported when the class is defined.
    onlyOne({} as Client, name, options, method);
    const jobOf = (client: Client): AnyMethod => {
      const interval = Reflect.getMetadata(INTERVAL, decorated()) as { readonly timeout?: number } | undefined;
      const quietMs = Math.max(options.quietMs, Math.floor(0.9 * (interval?.timeout ?? 0)));
      return onlyOne(client, name, { ...options, quietMs }, method);
    };
    const jobs = new WeakMap<Client, AnyMethod>();
    return function (this: { readonly [background]?: BackgroundWork }, ...args) {
      const client = clientOf(this, called);
      // A call from a running job or lock holder is a part of that work, which may finish.
      if (this[background]?.stopping.aborted === true && drainOf(client).enclosing().length === 0)
        return Promise.resolve(undefined);
      return jobs.getOrInsertComputed(client, jobOf).apply(this, args);
    };
  });
  return (prototype, key, descriptor) => {
    decorate(prototype, key, descriptor);
    giveOptional(prototype, background, BackgroundWork);
    Reflect.defineMetadata(ONLY_ONE, true, descriptor.value as object);
  };
}
