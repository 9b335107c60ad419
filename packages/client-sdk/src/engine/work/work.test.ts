import { inspect } from 'node:util';
import { expect, it, onTestFinished } from 'vitest';
import { makeError } from '../../base/api/zkl-error.js';
import { closedError, Drain } from './drain.js';
import { beginTask, inTask } from './tasks.js';
import { Work, type Outcome } from './work.js';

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
