/** Stops virtual time while cryptography, compression or a compiler works on another thread. */
import nodeCrypto from 'node:crypto';
import type { Transform } from 'node:stream';
import zlib from 'node:zlib';
import type { ScheduledProcess } from './scheduler.ts';
import { siteOf } from './trace.ts';
import { wrap, type Call, type Wrapper } from './wrap-builtins.ts';

const WITH_CALLBACK = [
  'argon2',
  'checkPrime',
  'decapsulate',
  'diffieHellman',
  'encapsulate',
  'generateKey',
  'generateKeyPair',
  'generatePrime',
  'hkdf',
  'pbkdf2',
  'scrypt',
  'sign',
  'verify',
];

const lastJobs = new WeakMap<ScheduledProcess, Promise<unknown>>();

/** Results are delivered in the order of the calls, whichever thread finishes first. */
function awaitJob<T>(owner: ScheduledProcess, job: T): Promise<Awaited<T>> {
  const settled = Promise.allSettled([lastJobs.get(owner), job]).then(
    () => new Promise((resolve) => process.nextTick(resolve)),
  );
  lastJobs.set(owner, settled);
  return owner.scheduler.outside({ what: 'a job of the thread pool', site: siteOf(awaitJob) }, async () => {
    await settled;
    return job;
  });
}

export function installThreadPool(): void {
  const withPromise: Wrapper = (owner, real, values) => awaitJob(owner, real(...values));
  // `digest` is already computed on this thread.
  const subtle = Object.keys(Object.getPrototypeOf(crypto.subtle) as object).filter((name) => name !== 'digest');
  wrap(crypto.subtle, subtle, withPromise);
  wrap(Object(Reflect.get(globalThis, 'WebAssembly')) as object, ['compile', 'instantiate'], withPromise);
  const withCallback: Wrapper = (owner, real, values) => {
    if (typeof values.at(-1) !== 'function') return real(...values);
    const callback = values.pop() as Call;
    let finish: (results: unknown[]) => void;
    const job = new Promise<unknown[]>((resolve) => (finish = resolve));
    real(...values, (...results: unknown[]) => finish(results));
    return void awaitJob(owner, job).then((results) => process.nextTick(callback, ...results));
  };
  wrap(nodeCrypto, WITH_CALLBACK, withCallback);
  // On Node.js 26, `gzip` and the like bypass the stream below.
  const oneShot = Object.keys(zlib).filter((name) => `${name}Sync` in zlib && !name.startsWith('create'));
  wrap(zlib, oneShot, withCallback);

  // All compressors inherit one implementation of the `Transform` interface.
  let base = (Reflect.get(zlib, 'Gzip') as { prototype: object }).prototype;
  while (!Object.hasOwn(base, '_transform')) base = Object.getPrototypeOf(base) as object;
  wrap(base, ['_transform'], ({ scheduler }, real, [chunk, encoding, callback], self) => {
    const stream = self as Transform;
    // A stream whose buffer is full waits for its reader, which may need time to pass.
    const isPending = (): boolean => !stream.destroyed && stream.readableLength < stream.readableHighWaterMark;
    scheduler.waits.set(stream, { what: 'compression', site: {}, isPending });
    return real(chunk, encoding, (error: unknown) => (scheduler.waits.delete(stream), (callback as Call)(error)));
  });
}
