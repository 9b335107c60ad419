import { spawn, spawnSync, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdir, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { raiseFlag } from './folder-flag.js';
import { lockFolder } from './folder-lock.js';

let folder: string;
const children: ChildProcess[] = [];

beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), 'zkl-lock-'));
});
afterEach(async () => {
  for (const child of children.splice(0)) await end(child);
  await rm(folder, { recursive: true });
});

async function end(child: ChildProcess): Promise<void> {
  if (child.exitCode !== null || child.signalCode !== null) return;
  child.kill('SIGKILL');
  await once(child, 'exit');
}

/**
 * Another process that takes the folder: `how` is a function of this package. Resolves when it has
 * it.
 */
async function holder(how: 'raiseFlag' | 'lockFolder', before: readonly string[] = []): Promise<ChildProcess> {
  const file = how === 'raiseFlag' ? './folder-flag.ts' : './folder-lock.ts';
  const script = `import { ${how} } from ${JSON.stringify(new URL(file, import.meta.url).href)};
    const held = await ${how}(${JSON.stringify(folder)});
    console.log(held === undefined ? 'refused' : 'held'); setInterval(() => {}, 1000);`;
  const node = [process.execPath, '--import', import.meta.resolve('tsx'), '-C', '@zkl/source'];
  const [command = '', ...args] = [...before, ...node, '--input-type=module', '-e', script];
  const child = spawn(command, args, { stdio: ['ignore', 'pipe', 'inherit'] });
  children.push(child);
  const [said] = (await once(child.stdout, 'data')) as [Buffer];
  expect(said.toString().trim()).toBe('held');
  return child;
}

async function flags(): Promise<string[]> {
  return (await readdir(folder)).filter((name) => name.startsWith('lock-'));
}

// The flag alone is what two containers have in common: neither the names of the system nor process
// ids.
describe('a flag in the folder', () => {
  it('is raised by one of many that come at the same moment', async () => {
    for (let round = 0; round < 4; round++) {
      const raised = (await Promise.all(Array.from({ length: 8 }, () => raiseFlag(folder)))).filter(
        (flag) => flag !== undefined,
      );
      expect(raised.length).toBe(1);
      expect(await flags()).toHaveLength(1);
      await raised[0]?.lower();
      expect(await readdir(folder)).toEqual([]);
    }
  });

  it('of a killed process is nobody\u2019s, and one of many takes its place', async () => {
    await end(await holder('raiseFlag'));
    expect(await flags()).toHaveLength(1);
    const raised = (await Promise.all(Array.from({ length: 8 }, () => raiseFlag(folder)))).filter(
      (flag) => flag !== undefined,
    );
    expect(raised.length).toBe(1);
    expect(await flags()).toHaveLength(1);
    await raised[0]?.lower();
  });

  it.skipIf(process.platform === 'win32')('of a process that stands still is its own', async () => {
    const child = await holder('raiseFlag');
    child.kill('SIGSTOP');
    expect(await raiseFlag(folder)).toBeUndefined();
    await end(child);
    const flag = await raiseFlag(folder);
    expect(flag?.missing).toBeUndefined();
    await flag?.lower();
  });

  it('is raised and seen in a folder whose path is longer than the address of a socket', async () => {
    const deep = join(folder, 'a'.repeat(120), 'b'.repeat(120));
    await mkdir(deep, { recursive: true });
    const flag = await raiseFlag(deep);
    expect(flag?.missing).toBeUndefined();
    expect(await raiseFlag(deep)).toBeUndefined();
    await flag?.lower();
    expect(await readdir(deep)).toEqual([]);
  });
});

/** Whether this user may make a network and process ids of their own, as containers have them. */
const canContain = process.platform === 'linux' && spawnSync('unshare', ['-npf', 'true']).status === 0;

describe('the lock of a folder', () => {
  it.skipIf(!canContain)('holds against a process in another container, and names it', async () => {
    const child = await holder('lockFolder', ['unshare', '-npf', '--kill-child']);
    await expect(lockFolder(folder)).rejects.toMatchObject({ code: 'FOLDER_IN_USE', message: /process 1/ });
    const named = JSON.parse(await readFile(join(folder, 'lock'), 'utf8')) as { readonly pid: number };
    expect(named.pid).toBe(1);
    await end(child);
    const lock = await lockFolder(folder);
    await lock.release();
    expect(await readdir(folder)).toEqual([]);
  });

  it('passes over the file of a holder that is no more, whoever has its id today', async () => {
    await writeFile(join(folder, 'lock'), JSON.stringify({ pid: process.ppid, started: '1' }));
    const lock = await lockFolder(folder);
    await lock.release();
    await writeFile(join(folder, 'lock'), '{"pid":');
    await (await lockFolder(folder)).release();
    expect(await readdir(folder)).toEqual([]);
  });
});
