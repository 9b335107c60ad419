import { inspect } from 'node:util';
import { expect, it, onTestFinished, vi } from 'vitest';
import { makeError } from '../../base/api/zkl-error.ts';
import { closedError, Drain } from './shutdown-drain.ts';
import { withLoopTasks } from './for-await-tasks.ts';
import { beginTask, enclosingTasks, inTask, outsideTasks } from './async-task-context.ts';
import { continueInBackground, derivedSignal, hasEnded, Work, type Outcome } from './run-user-function.ts';

type Argument = { readonly token: bigint; readonly signal: AbortSignal };

function setUp({ isJob = false, outlivesFunction = false } = {}) {
  const [drain, stop] = [new Drain({ report: () => undefined }), new AbortController()];
  const ownership = { untrackedSignal: stop.signal, stopWithinMs: 60_000, outlivesFunction };
  const work = new Work(drain, { name: 'A task', isJob }, ownership);
  const run = (fn: (argument: Argument) => unknown): Promise<Outcome<unknown>> =>
    work.run(() => work.call(() => fn(work.argument({ token: 1n }))));
  return { drain, stop, work, run };
}

it.each<[string, (argument: Argument) => unknown, string]>([
  ['ignores', () => undefined, 'succeeded'],
  ['serializes', (argument) => expect(JSON.stringify(argument)).toBe('{"token":"1"}'), 'succeeded'],
  ['inspects', (argument) => expect(inspect(argument, { getters: true })).toBe('{ token: 1n }'), 'succeeded'],
  ['names the signal of', ({ signal }) => signal, 'interrupted'],
  ['copies', (argument) => ({ ...argument }), 'interrupted'],
])('the outcome of a shutdown for a function that %s its argument', async (_, use, kind) => {
  const { stop, run } = setUp();
  expect(await run((argument) => (use(argument), stop.abort(closedError())))).toMatchObject({ kind });
});

const REASON = new Error('The lock was lost');
it.each<[unknown, string]>([
  [REASON, 'aborted'],
  [makeError({ code: 'ABORTED', message: 'Aborted', outcome: 'rejected' }), 'aborted'],
  [AbortSignal.abort().reason, 'aborted'],
  [new Error('The disk is full'), 'failed'],
  [undefined, 'failed'],
])('a function that throws %s after the abort has %s', async (error, kind) => {
  const { stop, run } = setUp();
  const outcome = await run(({ signal: _ }) => {
    stop.abort(REASON);
    throw error;
  });
  expect(outcome).toMatchObject({ kind, error });
});

it.each([true, false])('a function inside an interrupted one fails only if it is a job: %s', async (isJob) => {
  const { drain, work } = setUp({ isJob });
  const outer = { name: 'The outer task', interruption: { reason: closedError() } };
  onTestFinished(beginTask(outer));
  await drain.close();
  const { kind } = await inTask(outer, () => work.call(() => undefined));
  expect(kind).toBe(isJob ? 'interrupted' : 'succeeded');
});

it.each([true, false])(
  'a later task depends on the signal only if ownership continues: %s',
  async (outlivesFunction) => {
    const { drain, stop, run } = setUp({ outlivesFunction });
    let signal!: AbortSignal;
    await run((argument) => (signal = argument.signal));
    const later = new Work(drain, { name: 'A later task' });
    const { kind } = await later.run(() => later.call(() => signal.aborted || stop.abort(closedError())));
    expect(kind).toBe(outlivesFunction ? 'interrupted' : 'succeeded');
  },
);

it('a finished task no longer refers to its ownership', async () => {
  const { work, run } = setUp();
  await run(() => expect(work.task.stop).toBeDefined());
  expect(work.task.stop).toBeUndefined();
});

it('an abort error of its own is a failure of a function that was not asked to stop', async () => {
  expect(await setUp().run(() => AbortSignal.abort().throwIfAborted())).toMatchObject({ kind: 'failed' });
});

it.each<[string, (signal: AbortSignal) => unknown, string]>([
  ['inspects', (signal) => inspect(signal), 'succeeded'],
  ['reads', (signal) => signal.aborted, 'interrupted'],
  ['derives another from', (signal) => derivedSignal(() => [signal])(), 'interrupted'],
])('the outcome of a loss for a function that %s a bare signal', async (_, use, kind) => {
  const { stop, work, run } = setUp();
  expect(await run(() => (use(work.bareSignal), stop.abort(REASON)))).toMatchObject({ kind });
});

it('a job does not start inside an interrupted function, and interrupts its callers', async () => {
  const { drain, stop, run } = setUp();
  const [caller, job] = [new Work(drain, { name: 'The caller' }), new Work(drain, { name: 'A job', isJob: true })];
  const startJob = (): Promise<unknown> => job.run(() => 'started').catch((error: unknown) => error);
  const outcome = await run(({ signal: _ }) => {
    void drain.close();
    stop.abort(closedError());
    return caller.run(() => caller.call(startJob));
  });
  expect(outcome).toMatchObject({ value: { kind: 'interrupted', value: { code: 'CLIENT_CLOSED' } } });
});

it('only a shutdown counts as nested, and only inside another function', async () => {
  const { drain, work } = setUp();
  const ask = (): boolean[] => [closedError(), REASON].map((reason) => work.isNestedInShutdown(reason));
  expect(await work.run(ask)).toEqual([false, false]);
  expect(await drain.run({ name: 'The outer task' }, () => work.run(ask))).toEqual([true, false]);
});

it.each([undefined, { reason: REASON }])('an adapter finds the ownership of an argument (ended: %j)', (ended) => {
  const { drain, stop } = setUp();
  const ownership = { untrackedSignal: stop.signal, stopWithinMs: 1, ended, continueInBackground: vi.fn() };
  const argument = new Work(drain, { name: 'A task' }, ownership).argument({ count: 1 });
  continueInBackground(argument);
  expect(ownership.continueInBackground).toHaveBeenCalled();
  expect(hasEnded(argument)).toBe(ended !== undefined);
  expect(JSON.stringify(argument)).toBe('{"count":1}');
});

it('the origin of a function includes the functions around it', async () => {
  const { drain, work } = setUp();
  const inner = await work.run(() => new Work(drain, { name: 'The inner task' }));
  expect(inner.origin.tasks).toEqual([work.task, inner.task]);
});

it('a task keeps its context when another one finishes', () => {
  const task = { name: 'A task' };
  onTestFinished(beginTask(task));
  const finishOther = beginTask({ name: 'Another task' });
  expect(inTask(task, () => (finishOther(), enclosingTasks()))).toEqual([task]);
});

it('background work is no part of the task that starts it', async () => {
  expect(await setUp().work.run(() => outsideTasks(enclosingTasks))).toEqual([]);
});

it('the body of a loop is a task, and the code after a call of next is not', async () => {
  const { drain } = setUp();
  const generate = () =>
    withLoopTasks(async function* (startBody) {
      for (const name of await Promise.resolve(['first', 'second'])) {
        const finish = startBody(new Work(drain, { name }));
        yield name;
        finish?.();
      }
    });
  const enclosing: string[][] = [];
  for await (const _ of generate()) enclosing.push(drain.enclosing().map(({ name }) => name));
  expect(enclosing).toEqual([['first'], ['second']]);
  expect((await generate().next()).value).toBe('first');
  expect(drain.isIdle).toBe(true);
});

it('reading a kept signal checks the ownership again, and its listeners get the abort', () => {
  const { drain, stop } = setUp();
  const ownership = {
    stopWithinMs: 1,
    isExpired: false,
    get untrackedSignal(): AbortSignal {
      if (this.isExpired) stop.abort(REASON);
      return stop.signal;
    },
  };
  const { signal } = new Work(drain, { name: 'A task' }, ownership).argument({});
  const listener = vi.fn();
  signal.addEventListener('abort', listener);
  ownership.isExpired = true;
  expect(signal.aborted).toBe(true);
  expect(listener).toHaveBeenCalledOnce();
});
