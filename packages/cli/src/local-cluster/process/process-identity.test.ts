import { type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { afterEach, describe, expect, test, vi } from 'vitest';
import { identifySelf, isRunning, parseLinuxStat, signalProcess, spawnIdentified } from './process-identity.ts';

const children: ChildProcess[] = [];
afterEach(() => {
  vi.restoreAllMocks();
  for (const child of children.splice(0)) child.kill('SIGKILL');
});

async function sleeper() {
  const { child, identity } = spawnIdentified(process.execPath, ['-e', 'setInterval(() => {}, 1000)'], 'ignore');
  children.push(child);
  return { child, identity: (await identity)! };
}

test('identifies the current process, the same whenever it is asked', async () => {
  const self = await identifySelf();
  expect(self.pid).toBe(process.pid);
  expect(await identifySelf()).toEqual(self);
  expect(await isRunning(self)).toBe(true);
});

test('an id that another process has by now is not the process that was remembered, and gets no signal', async () => {
  const { identity } = await sleeper();
  const recycled = { pid: identity.pid, startTime: `1${identity.startTime}` };
  expect(await isRunning(recycled)).toBe(false);
  expect(await signalProcess(recycled, 'SIGKILL')).toBe(false);
  expect(await isRunning(identity)).toBe(true);
});

test('a killed process is gone', async () => {
  const { child, identity } = await sleeper();
  const exited = once(child, 'exit');
  expect(await signalProcess(identity, 'SIGKILL')).toBe(true);
  await exited;
  expect(await isRunning(identity)).toBe(false);
  expect(await signalProcess(identity, 'SIGTERM')).toBe(false);
});

describe('on macOS', { tags: 'posix' }, () => {
  test('a process is recognised after the time zone has changed', async () => {
    vi.spyOn(process, 'platform', 'get').mockReturnValue('darwin');
    vi.stubEnv('TZ', 'JST-9');
    const self = await identifySelf();
    vi.stubEnv('TZ', 'EST5');
    expect(await isRunning(self)).toBe(true);
  });
});

test('reads the start out of /proc, whatever the program calls itself', () => {
  const rest = 'S 1 2 3 4 5 6 7 8 9 10 11 12 13 14 15 16 17 18 4242 20 21';
  expect(parseLinuxStat(`77 (node) ${rest}`, 'boot')).toBe('boot/4242');
  expect(parseLinuxStat(`77 (a) b) S 9) ${rest}`, 'boot')).toBe('boot/4242');
  expect(parseLinuxStat(`77 (node) ${rest.replace('S', 'Z')}`, 'boot')).toBeUndefined();
  expect(parseLinuxStat('77 (node) S 1', 'boot')).toBeUndefined();
});
