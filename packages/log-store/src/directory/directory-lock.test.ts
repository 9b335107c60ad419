import { spawn, spawnSync, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdir, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { hostname, tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { acquireLockSocket } from './lock-socket.js';
import { lockFolder } from './directory-lock.js';

let directory: string;
const children: ChildProcess[] = [];

beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), 'zkl-lock-'));
});
afterEach(async () => {
  for (const child of children.splice(0)) await end(child);
  await rm(directory, { recursive: true });
});

async function end(child: ChildProcess): Promise<void> {
  if (child.exitCode !== null || child.signalCode !== null) return;
  child.kill('SIGKILL');
  await once(child, 'exit');
}

/** Starts a process that locks the directory with the function `how`, and waits until it has. */
async function holder(how: 'acquireLockSocket' | 'lockFolder', before: readonly string[] = []): Promise<ChildProcess> {
  const file = how === 'acquireLockSocket' ? './lock-socket.ts' : './directory-lock.ts';
  const script = `import { ${how} } from ${JSON.stringify(new URL(file, import.meta.url).href)};
    const held = await ${how}(${JSON.stringify(directory)});
    console.log(held === undefined ? 'refused' : 'held'); setInterval(() => {}, 1000);`;
  const node = [process.execPath, '--import', import.meta.resolve('tsx'), '-C', '@zkl/source'];
  const [command = '', ...args] = [...before, ...node, '--input-type=module', '-e', script];
  const child = spawn(command, args, { stdio: ['ignore', 'pipe', 'inherit'] });
  children.push(child);
  const [said] = (await once(child.stdout, 'data')) as [Buffer];
  expect(said.toString().trim()).toBe('held');
  return child;
}

async function lockSockets(): Promise<string[]> {
  return (await readdir(directory)).filter((name) => name.startsWith('lock-'));
}

// The lock socket is the only part of the lock that works across containers, which share neither
// abstract sockets nor process ids.
describe('the lock socket in a data directory', { tags: 'posix' }, () => {
  it('is acquired by exactly one of many concurrent contenders', { tags: 'slow' }, async () => {
    for (let round = 0; round < 4; round++) {
      const acquired = (await Promise.all(Array.from({ length: 8 }, () => acquireLockSocket(directory)))).filter(
        (socket) => socket !== undefined,
      );
      expect(acquired.length).toBe(1);
      expect(await lockSockets()).toHaveLength(1);
      await acquired[0]?.release();
      expect(await readdir(directory)).toEqual([]);
    }
  });

  it('of a killed process is replaced by exactly one of many contenders', async () => {
    await end(await holder('acquireLockSocket'));
    expect(await lockSockets()).toHaveLength(1);
    const acquired = (await Promise.all(Array.from({ length: 8 }, () => acquireLockSocket(directory)))).filter(
      (socket) => socket !== undefined,
    );
    expect(acquired.length).toBe(1);
    expect(await lockSockets()).toHaveLength(1);
    await acquired[0]?.release();
  });

  it('of a process stopped with SIGSTOP still holds the lock', { tags: 'signals' }, async () => {
    const child = await holder('acquireLockSocket');
    child.kill('SIGSTOP');
    expect(await acquireLockSocket(directory)).toBeUndefined();
    await end(child);
    const socket = await acquireLockSocket(directory);
    expect(socket?.missing).toBeUndefined();
    await socket?.release();
  });

  it('works in a directory whose path is too long for a socket address', async () => {
    const deep = join(directory, 'a'.repeat(120), 'b'.repeat(120));
    await mkdir(deep, { recursive: true });
    const socket = await acquireLockSocket(deep);
    expect(socket?.missing).toBeUndefined();
    expect(await acquireLockSocket(deep)).toBeUndefined();
    await socket?.release();
    expect(await readdir(deep)).toEqual([]);
  });
});

/** Whether this user can create network and PID namespaces, to simulate a container. */
const canContain = process.platform === 'linux' && spawnSync('unshare', ['-npf', 'true']).status === 0;

describe('the lock on a data directory', () => {
  it.skipIf(!canContain)(
    'held in another container excludes this process, and the error names the holder',
    async () => {
      const child = await holder('lockFolder', ['unshare', '-npf', '--kill-child']);
      await expect(lockFolder(directory)).rejects.toMatchObject({ code: 'FOLDER_IN_USE', message: /process 1/ });
      const named = JSON.parse(await readFile(join(directory, 'lock'), 'utf8')) as { readonly pid: number };
      expect(named.pid).toBe(1);
      await end(child);
      const lock = await lockFolder(directory);
      await lock.release();
      expect(await readdir(directory)).toEqual([]);
    },
  );

  it('on macOS, where an older release binds no socket, is held by its lock file', { tags: 'posix' }, async () => {
    const lock = await lockFolder(directory);
    const named = JSON.parse(await readFile(join(directory, 'lock'), 'utf8')) as object;
    await lock.release();
    await writeFile(join(directory, 'lock'), JSON.stringify({ ...named, host: undefined }));
    const { platform } = process;
    onTestFinished(() => void Object.defineProperty(process, 'platform', { value: platform }));
    Object.defineProperty(process, 'platform', { value: 'darwin' });
    await expect(lockFolder(directory)).rejects.toMatchObject({ code: 'FOLDER_IN_USE' });
  });

  // An older release names no host, and only /proc shows that its PID was reused.
  it('ignores the stale lock file of an older release whose PID is in use again', { tags: 'linux' }, async () => {
    await writeFile(join(directory, 'lock'), JSON.stringify({ pid: process.ppid, started: '1' }));
    await (await lockFolder(directory)).release();
    expect(await readdir(directory)).toEqual([]);
  });

  it('ignores a stale lock file, even if another process now has its PID', async () => {
    await writeFile(join(directory, 'lock'), JSON.stringify({ pid: process.ppid, started: '1', host: hostname() }));
    const lock = await lockFolder(directory);
    await lock.release();
    await writeFile(join(directory, 'lock'), '{"pid":');
    await (await lockFolder(directory)).release();
    expect(await readdir(directory)).toEqual([]);
  });
});
