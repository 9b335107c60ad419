import { mkdir, readdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { openDataFolder, readServerId } from '@zkl/log-store';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { Cleanup, temporaryDirectory } from '../support/cleanup.js';
import { ServerProcess } from '../support/server-process.js';
import { BuiltRelease } from './programs.js';
import { isInHistory, RELEASE_0_6 } from './release-source.js';

describe.skipIf(!isInHistory(RELEASE_0_6.commit))('release 0.6 on a data directory that this release created', () => {
  const cleanup = new Cleanup();
  let release: BuiltRelease;

  beforeAll(async () => {
    release = await BuiltRelease.build(RELEASE_0_6);
    cleanup.add(() => release.remove());
  });
  afterAll(() => cleanup[Symbol.asyncDispose]());

  async function newPath(isInProject: boolean): Promise<string> {
    const root = await temporaryDirectory(cleanup);
    if (isInProject) await mkdir(join(root, '.git'));
    return join(root, 'data');
  }

  async function initialize(directory: string): Promise<void> {
    const store = await openDataFolder(directory, { clusterId: 'orders', serverId: 1 });
    await store.open();
    await store.close();
  }

  async function emptyLikeShell(directory: string): Promise<void> {
    for (const name of await readdir(directory)) if (!name.startsWith('.')) await rm(join(directory, name));
  }

  function start(directory: string): ServerProcess {
    const flags = ['--data-dir', directory, '--cluster-id', 'orders', '--host', '127.0.0.1', '--port', '0'];
    return new ServerProcess(cleanup, [process.execPath, release.server.file, ...flags]);
  }

  it('serves a complete directory', async () => {
    const directory = await newPath(true);
    await initialize(directory);
    expect(await readdir(directory)).toContain('.gitignore');
    await start(directory).event('serving');
  });

  it('serves after a crash right after the creation', async () => {
    const directory = await newPath(true);
    await readServerId(directory);
    expect(await readdir(directory)).toEqual(['.gitignore.tmp']);
    await start(directory).event('serving');
  });

  it('serves after a crash between meta and .gitignore', async () => {
    const directory = await newPath(true);
    await initialize(directory);
    await rm(join(directory, '.gitignore'));
    await writeFile(join(directory, '.gitignore.tmp'), '# Cre');
    await start(directory).event('serving');
  });

  it('serves after rm -rf DIR/* outside of a project', async () => {
    const directory = await newPath(false);
    await initialize(directory);
    await emptyLikeShell(directory);
    await start(directory).event('serving');
  });

  it('names the file to delete after rm -rf DIR/* inside a project', async () => {
    const directory = await newPath(true);
    await initialize(directory);
    await emptyLikeShell(directory);
    const server = start(directory);
    expect(await server.ended).not.toBe(0);
    expect(server.stdout + server.stderr).toContain('(.gitignore)');
  });
});
