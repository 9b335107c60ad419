import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { Diagnostics } from '../shared/background-diagnostics.ts';
import { callerInterruption, Drain } from './shutdown-drain.ts';
import { inTask, type Task } from './async-task-context.ts';

const TIMEOUT_MS = 4_000;
const steps = { release: vi.fn(() => Promise.resolve()), onOverdue: vi.fn() };
const newDrain = (): Drain => new Drain(new Diagnostics(console, TIMEOUT_MS, undefined), TIMEOUT_MS);
const unfinished: (() => void)[] = [];
let drain: Drain;

beforeEach(() => {
  vi.useFakeTimers();
  vi.clearAllMocks();
  drain = newDrain();
});
afterEach(() => {
  for (const finish of unfinished.splice(0)) finish();
  vi.clearAllTimers();
});

/** Starts a task that runs until the test finishes it. */
function start(fields: Partial<Task> = {}, owner: Drain = drain) {
  const task: Task = { name: 'A task', onStuck: vi.fn(), ...fields };
  const { promise, resolve } = Promise.withResolvers<void>();
  void owner.run(task, () => promise);
  unfinished.push(resolve);
  const finish = async (): Promise<void> => {
    resolve();
    await vi.advanceTimersByTimeAsync(0);
  };
  return { task, finish };
}

/** Returns a function that is called when `close` resolves. */
function close(): () => void {
  const onClosed = vi.fn();
  void drain.close(steps).then(onClosed);
  return onClosed;
}

describe('the release', () => {
  it('happens once, after close and the last task', async () => {
    await start().finish();
    const [first, second] = [start(), start()];
    const onClosed = close();
    await first.finish();
    expect(steps.release).not.toHaveBeenCalled();
    expect(onClosed).not.toHaveBeenCalled();
    await second.finish();
    expect(onClosed).toHaveBeenCalled();
    close();
    await vi.advanceTimersByTimeAsync(TIMEOUT_MS);
    expect(steps.release).toHaveBeenCalledOnce();
    expect(steps.onOverdue).not.toHaveBeenCalled();
  });

  it('is not brought forward by the timeout', async () => {
    const { task, finish } = start();
    const onClosed = close();
    await vi.advanceTimersByTimeAsync(TIMEOUT_MS);
    expect(onClosed).toHaveBeenCalled();
    expect(task.onStuck).toHaveBeenCalledOnce();
    expect(steps.release).not.toHaveBeenCalled();
    await finish();
    expect(steps.release).toHaveBeenCalled();
  });

  it('waits for a task that has called close, which itself waits for the others', async () => {
    const [closer, other] = [start(), start()];
    const onClosed = inTask(closer.task, close);
    await vi.advanceTimersByTimeAsync(0);
    expect(onClosed).not.toHaveBeenCalled();
    await other.finish();
    expect(onClosed).toHaveBeenCalled();
    expect(steps.release).not.toHaveBeenCalled();
  });

  it('does not count a finished task among those that have called close', async () => {
    const [first, second] = [start(), start(), start()];
    inTask(first.task, close);
    await first.finish();
    const onClosed = inTask(second.task, close);
    await vi.advanceTimersByTimeAsync(TIMEOUT_MS - 1);
    expect(onClosed).not.toHaveBeenCalled();
    await vi.advanceTimersByTimeAsync(1);
    expect(onClosed).toHaveBeenCalled();
    expect(steps.onOverdue).toHaveBeenCalledOnce();
  });

  it('is awaited by close, which gets its error', async () => {
    const error = new Error('The release has failed');
    await expect(drain.close({ ...steps, release: () => Promise.reject(error) })).rejects.toBe(error);
  });

  it('happens at once if the tasks are abandoned', () => {
    start();
    close();
    expect(drain.isIdle).toBe(false);
    drain.abandon();
    expect(drain.isIdle).toBe(true);
    expect(steps.release).toHaveBeenCalled();
  });

  it('follows an acquisition that is undone, and leaves no timer', async () => {
    drain.stayOpenFor(Promise.reject(new Error('The acquisition was aborted')));
    await drain.close(steps);
    expect(vi.getTimerCount()).toBe(0);
  });

  it('waits up to a second for an acquisition to be undone', async () => {
    drain.stayOpenFor(Promise.withResolvers().promise);
    const onClosed = close();
    await vi.advanceTimersByTimeAsync(999);
    expect(onClosed).not.toHaveBeenCalled();
    expect(steps.release).not.toHaveBeenCalled();
    await vi.advanceTimersByTimeAsync(1);
    expect(steps.release).toHaveBeenCalled();
  });
});

describe('after close', () => {
  it('a task starts only inside a running task of the same drain', async () => {
    const [own, foreign] = [start(), start({}, newDrain())];
    const run = (): Promise<string> => drain.run({ name: 'Another task' }, () => 'ran');
    close();
    await expect(run()).rejects.toMatchObject({ code: 'CLIENT_CLOSED' });
    await expect(inTask(foreign.task, run)).rejects.toMatchObject({ code: 'CLIENT_CLOSED' });
    expect(await inTask(own.task, run)).toBe('ran');
  });

  it('a job has half of the timeout, and work that a task starts later has all of it', async () => {
    const job = start({ isJob: true }).task;
    const inJob = (): AbortSignal => inTask(job, () => drain.workSignal());
    const earlier = { plain: drain.workSignal(), job: drain.workSignal('job'), inJob: inJob() };
    close();
    const signals = Object.entries({ ...earlier, lateJob: drain.workSignal('job'), lateInJob: inJob() });
    const live = (): string[] => signals.filter(([, signal]) => !signal.aborted).map(([name]) => name);
    expect(live()).toEqual(['job', 'inJob', 'lateInJob']);
    await vi.advanceTimersByTimeAsync(TIMEOUT_MS / 2);
    expect(live()).toEqual(['lateInJob']);
    await vi.advanceTimersByTimeAsync(TIMEOUT_MS / 2);
    expect(live()).toEqual([]);
  });

  it('a task waits for an event until the timeout, and for a lock until the release', async () => {
    const { task, finish } = start();
    const waits = [drain.wait(), ...inTask(task, () => [drain.wait('event'), drain.wait('lock')])];
    const ended = (): boolean[] => waits.map(({ signal }) => signal.aborted);
    close();
    expect(ended()).toEqual([true, false, false]);
    await vi.advanceTimersByTimeAsync(TIMEOUT_MS);
    expect(ended()).toEqual([true, true, false]);
    expect(inTask(task, () => drain.wait('event')).signal.aborted).toBe(true);
    await finish();
    expect(ended()).toEqual([true, true, true]);
  });

  it('only a wait that the shutdown has ended interrupts its task', async () => {
    const [served, unserved] = [start({ isJob: true }).task, start().task];
    const waitIn = (task: Task, delayMs: number): Promise<void> =>
      inTask(task, async () => {
        using _ = drain.wait('event');
        await vi.advanceTimersByTimeAsync(delayMs);
      });
    close();
    await waitIn(served, TIMEOUT_MS - 1);
    await waitIn(unserved, 1);
    expect(served.interruption).toBeUndefined();
    expect(inTask(unserved, () => callerInterruption(drain))?.reason).toMatchObject({ code: 'CLIENT_CLOSED' });
  });
});

describe('a grace period', () => {
  const GRACE_MS = 3 * TIMEOUT_MS;

  it('lasts for functions, jobs and all work inside them, and the timeout follows it', async () => {
    const [plain, term] = [start().task, start({ isOpenEnded: true }).task];
    const inside = (task: Task, kind?: 'open-ended'): AbortSignal => inTask(task, () => drain.workSignal(kind));
    const earlier = {
      function: drain.workSignal(),
      job: drain.workSignal('job'),
      handle: drain.workSignal('open-ended'),
      handleInFunction: inside(plain, 'open-ended'),
      handleInTerm: inside(term, 'open-ended'),
    };
    expect(drain.isInGrace).toBe(false);
    void drain.close(steps, GRACE_MS);
    const later = {
      refused: drain.workSignal(),
      lateInFunction: inside(plain),
      lateInTerm: inside(term, 'open-ended'),
    };
    const signals = Object.entries({ ...earlier, ...later });
    const live = (): string[] => signals.filter(([, signal]) => !signal.aborted).map(([name]) => name);
    const graced = ['function', 'job', 'handleInFunction', 'lateInFunction'];
    expect(live()).toEqual([...graced, 'lateInTerm']);
    await vi.advanceTimersByTimeAsync(GRACE_MS - 1);
    expect([live(), drain.isInGrace]).toEqual([graced, true]);
    await vi.advanceTimersByTimeAsync(1);
    expect([live(), drain.isInGrace]).toEqual([[], false]);
    const afterGrace = inside(plain);
    await vi.advanceTimersByTimeAsync(TIMEOUT_MS - 1);
    expect([afterGrace.aborted, drain.isOverdue]).toEqual([false, false]);
    await vi.advanceTimersByTimeAsync(1);
    expect([afterGrace.aborted, drain.isOverdue]).toEqual([true, true]);
  });

  it('that has been shortened ends once, and does not begin again', async () => {
    start();
    for (const graceMs of [GRACE_MS, 1]) void drain.close(steps, graceMs);
    await vi.advanceTimersByTimeAsync(1 + TIMEOUT_MS);
    void drain.close(steps, 1);
    await vi.advanceTimersByTimeAsync(2 * GRACE_MS);
    expect(steps.onOverdue).toHaveBeenCalledOnce();
  });

  it('ends with the last task', async () => {
    const { finish } = start();
    void drain.close(steps, GRACE_MS);
    await finish();
    expect([drain.graceOver.aborted, steps.release.mock.calls.length]).toEqual([true, 1]);
  });
});

describe('a task that is asked to stop', () => {
  function startStoppable() {
    const report = vi.fn();
    const controller = new AbortController();
    const stop = { untrackedSignal: controller.signal, stopWithinMs: 100 };
    drain = new Drain({ report }, TIMEOUT_MS);
    return { report, abort: () => controller.abort(), ...start({ path: '/a', onStuck: undefined, stop }) };
  }

  it('is reported once if it keeps running', async () => {
    const { report, abort } = startStoppable();
    abort();
    await vi.advanceTimersByTimeAsync(100);
    expect(report).toHaveBeenCalledWith({ event: 'still_running', path: '/a' }, expect.any(String));
    close();
    await vi.advanceTimersByTimeAsync(TIMEOUT_MS);
    expect(report).toHaveBeenCalledOnce();
  });

  it.each(['before', 'soon after'])('is not reported if it finishes %s that', async (when) => {
    const { report, abort, finish } = startStoppable();
    if (when === 'before') await finish();
    abort();
    await finish();
    await vi.advanceTimersByTimeAsync(100);
    expect(report).not.toHaveBeenCalled();
  });
});

it('a task keeps the process alive, but after the timeout only while it waits for zkl', async () => {
  await start().finish();
  expect(vi.getTimerCount()).toBe(0);
  const { task } = start();
  expect(vi.getTimerCount()).toBe(1);
  close();
  await vi.advanceTimersByTimeAsync(TIMEOUT_MS);
  inTask(task, () => {
    using _ = drain.wait();
    expect(vi.getTimerCount()).toBe(1);
  });
  expect(vi.getTimerCount()).toBe(0);
});
