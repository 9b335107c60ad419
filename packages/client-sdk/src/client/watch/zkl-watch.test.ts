import { create } from '@bufbuild/protobuf';
import { WatchBatchSchema } from '@zkl/protocol';
import { expect, it } from 'vitest';
import type { Caller } from '../../engine/caller.js';
import { DueHandovers } from '../../engine/due-handovers.js';
import { CLIENT_BOUNDS } from '../../base/options/client-bounds.js';
import { SharedBatch } from '../../engine/stream/shared-batch.js';
import { ZklWatch } from './zkl-watch.js';

it.each([
  ['goes back on the stream', false],
  ['stays off the stream if it has ended', true],
])('a watch whose full buffer is emptied %s', async (_, isAborted) => {
  let isOnStream = false;
  const caller = {
    root: '',
    rooted: (path: string) => path,
    clusterAccess: { histories: { changes: 0 }, options: { drain: { enclosing: () => [] }, bounds: CLIENT_BOUNDS } },
    watchPipeline: { addWatch: () => (isOnStream = true), removeWatch: () => (isOnStream = false) },
    handover: { due: new DueHandovers(new Set()) },
  } as unknown as Caller;
  const controller = new AbortController();
  const watch = new ZklWatch(caller, '/a', { bufferMax: 1, signal: controller.signal });
  const steps = watch.steps();
  watch.onBatch(new SharedBatch(create(WatchBatchSchema, { zxid: 1n, events: [{ path: '/a' }, { path: '/a' }] })));
  expect(isOnStream).toBe(false);
  if (isAborted) controller.abort();
  expect((await steps.next()).value?.zxid).toBe(1n);
  expect(isOnStream).toBe(!isAborted);
});
