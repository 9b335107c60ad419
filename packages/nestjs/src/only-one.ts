import type { Client } from '@zkl/client-sdk';
import { onlyOne, type OnlyOneOptions } from '@zkl/client-sdk/recipes/only-one';
import { clientOf } from './client.js';
import { wrapMethod, type AnyMethod } from './wrap-method.js';

/**
 * Runs a `@Cron` or `@Interval` method on only one of the instances that call it at about the same
 * time. On the other instances the call resolves with undefined.
 *
 * If the method fails or its instance dies, no other instance runs the job until the next scheduled
 * time. If the cluster does not respond in time, the call rejects with a {@link ZklError} and the
 * method does not run.
 *
 * @param name - The name of the job, without a slash.
 * @param options - `quietMs`: how long other runs are skipped after a run has started. Use about
 *   half the interval between runs.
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
  return wrapMethod((method, called) => {
    const jobOf = (client: Client): AnyMethod => onlyOne(client, name, options, method);
    // Validate the options now, so that mistakes are reported when the class is defined.
    jobOf({} as Client);
    const jobs = new WeakMap<Client, AnyMethod>();
    return function (this: unknown, ...args) {
      const client = clientOf(this, called);
      const job = jobs.get(client) ?? jobOf(client);
      jobs.set(client, job);
      return job.apply(this, args);
    };
  });
}
