// @module-tag signals
import { existsSync, writeFileSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { PassThrough } from 'node:stream';
import { ZklError } from '@zkl/client-sdk';
import { expect, it, onTestFinished } from 'vitest';
import type { Context } from '../../framework/context.ts';
import { Output } from '../../output/output.ts';
import { runFenced } from './run-fenced.ts';

const CANCELLED = new ZklError({ code: 'CANCELLED', message: 'cancelled', outcome: 'rejected' });
const HOUR_MS = 3_600_000;
/** Ends only after the lock has been checked twice, so a grace that ends early cuts it off. */
const CLEANUP = 'until [ -e "$0.2" ]; do sleep 0.01; done; exit 7';

it.each([
  ['lets a cancelled program clean up', CANCELLED, CLEANUP, HOUR_MS, false, 7],
  ['kills it after its time', CANCELLED, 'sleep 3600', 50, false, 137],
  ['kills it when the lock is lost meanwhile', CANCELLED, 'sleep 3600', HOUR_MS, true, 137],
  ['kills a program at once for any other reason', new Error('lost'), 'exit 7', HOUR_MS, false, 137],
])('%s', async (_, reason, onTerm, ms, isLost, code) => {
  const directory = await mkdtemp(join(tmpdir(), 'zkl-held-'));
  onTestFinished(() => rm(directory, { recursive: true }));
  const [started, abort, out] = [join(directory, 'started'), new AbortController(), new PassThrough()];
  const output = new Output({ json: false, colors: false, streams: { out, error: out } });
  let checks = 0;
  const checkLock = (): boolean => {
    writeFileSync(`${started}.${++checks}`, '');
    return isLost;
  };
  const ended = runFenced(
    { output, signal: new AbortController().signal } as Context,
    ['sh', '-c', `trap '${onTerm}' TERM; (: > "$0"; exec sleep 3600) & wait`, started],
    { token: 1n, signal: abort.signal },
    { abortText: 'aborted', grace: { ms, isLost: checkLock } },
  );
  await expect.poll(() => existsSync(started)).toBe(true);
  abort.abort(reason);
  expect((await ended).code).toBe(code);
});
