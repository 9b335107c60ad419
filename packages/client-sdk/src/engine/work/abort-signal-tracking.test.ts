import { expect, it, onTestFinished } from 'vitest';
import { closedError } from './shutdown-drain.ts';
import { SignalUse } from './abort-signal-tracking.ts';
import { beginTask, inTask, type Task } from './async-task-context.ts';

const LOSS = new Error('The lock was lost');

/** The function of a lock (`owner`), with one task around it and one inside it. */
function start({ hasOwner = true } = {}) {
  const tasks: [Task, Task, Task] = [{ name: 'outer' }, { name: 'owner' }, { name: 'inner' }];
  const [outer, owner, inner] = tasks;
  for (const task of tasks) onTestFinished(beginTask(task));
  const controller = new AbortController();
  const use = new SignalUse(controller.signal, { owner: hasOwner ? owner : undefined });
  const inOwner = (fn: () => unknown): unknown => inTask(outer, () => inTask(owner, fn));
  return {
    use,
    controller,
    inInner: (fn: () => unknown): unknown => inOwner(() => inTask(inner, fn)),
    interrupted: (): string[] => tasks.filter((task) => task.interruption).map(({ name }) => name),
    takeInShortTask: (): void => {
      const task = { name: 'short' };
      const finish = beginTask(task);
      inOwner(() => inTask(task, () => use.take()));
      finish();
    },
  };
}

it.each([
  { what: 'a shutdown', reason: closedError(), hasOwner: true, names: ['outer', 'owner', 'inner'] },
  { what: 'a shutdown', reason: closedError(), hasOwner: false, names: ['outer', 'owner', 'inner'] },
  { what: 'a loss', reason: LOSS, hasOwner: true, names: ['owner', 'inner'] },
  { what: 'a loss', reason: LOSS, hasOwner: false, names: [] },
])('$what interrupts $names (lock with a function: $hasOwner)', ({ reason, hasOwner, names }) => {
  const { use, controller, inInner, interrupted } = start({ hasOwner });
  inInner(() => use.take());
  expect(interrupted()).toEqual([]);
  controller.abort(reason);
  expect(interrupted()).toEqual(names);
});

it.each<[string, (signal: AbortSignal) => unknown]>([
  ['reads', (signal) => signal.aborted],
  ['listens to', (signal) => signal.addEventListener('abort', () => undefined)],
])('a task is interrupted only once it %s the aborted signal', (_, look) => {
  const { controller, inInner, interrupted } = start();
  controller.abort(LOSS);
  expect(interrupted()).toEqual([]);
  inInner(() => look(controller.signal));
  expect(interrupted()).toEqual(['owner', 'inner']);
});

it("a use without an async context counts for the lock's function", () => {
  const { use, controller, interrupted } = start();
  use.take();
  controller.abort(LOSS);
  expect(interrupted()).toEqual(['owner']);
});

it.each([
  { hasOwner: true, names: ['outer', 'owner'] },
  { hasOwner: false, names: [] },
])('a use by a finished task interrupts $names (lock with a function: $hasOwner)', ({ hasOwner, names }) => {
  const { use, controller, takeInShortTask, interrupted } = start({ hasOwner });
  takeInShortTask();
  use.take();
  controller.abort(closedError());
  expect(interrupted()).toEqual(names);
});

it('a running task is remembered while many others come and go', () => {
  const { use, controller, inInner, takeInShortTask, interrupted } = start();
  inInner(() => use.take());
  for (let count = 0; count < 100; count += 1) takeInShortTask();
  controller.abort(LOSS);
  expect(interrupted()).toEqual(['owner', 'inner']);
});

it('an abort after the work interrupts nothing', () => {
  const { use, controller, inInner, interrupted } = start();
  inInner(() => use.take());
  use.finish();
  controller.abort(closedError());
  inInner(() => use.take());
  expect(interrupted()).toEqual([]);
});

it('a tracked signal gains no enumerable property, and can be read through a proxy', () => {
  const { controller } = start();
  const keysOf = (signal: object): unknown[] => Reflect.ownKeys({ ...signal });
  expect(keysOf(controller.signal)).toEqual(keysOf(new AbortController().signal));
  controller.abort();
  expect(new Proxy(controller.signal, {}).aborted).toBe(true);
});
