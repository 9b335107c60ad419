import { existsSync } from 'node:fs';
import { randomUUID } from 'node:crypto';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, expect, it, vi } from 'vitest';
import { requireNode } from './base/process/require-nodejs.ts';
import { createServer } from './create-server.ts';
import { restoreServer } from './restore-server.ts';

afterEach(() => void vi.restoreAllMocks());

it.each([
  ['bun', 'Bun'],
  ['deno', 'Deno'],
])('refuses to start or restore under %s before it touches the disk, but allows test clusters', async (key, name) => {
  const versions = { ...process.versions, node: '24.3.0', [key]: '1.2.3' };
  vi.spyOn(process, 'versions', 'get').mockReturnValue(versions);
  const options = { dataDir: join(tmpdir(), randomUUID()), port: 0, logger: false } as const;
  const refusal = { code: 'CONFIGURATION', message: expect.stringContaining(`this is ${name} 1.2.3`) as string };
  await expect(createServer(options)).rejects.toMatchObject(refusal);
  await expect(restoreServer({ ...options, from: 'any.zklb' })).rejects.toMatchObject(refusal);
  expect(existsSync(options.dataDir)).toBe(false);
  expect(() => requireNode({ disk: false, network: false })).not.toThrow();
});

it('refuses every kind of server on an old Node.js before it touches the disk', async () => {
  const versions = { ...process.versions, node: '25.9.0' };
  vi.spyOn(process, 'versions', 'get').mockReturnValue(versions);
  const options = { dataDir: join(tmpdir(), randomUUID()), port: 0, logger: false } as const;
  const message = `${process.execPath} is Node.js 25.9.0, which is too old: install Node.js 26 or later`;
  const refusal = { code: 'CONFIGURATION', message };
  await expect(createServer(options)).rejects.toMatchObject(refusal);
  await expect(createServer({ ...options, childProcess: true })).rejects.toMatchObject(refusal);
  await expect(restoreServer({ ...options, from: 'any.zklb' })).rejects.toMatchObject(refusal);
  expect(existsSync(options.dataDir)).toBe(false);
  expect(() => requireNode({ disk: false, network: false })).toThrow(message);
});
