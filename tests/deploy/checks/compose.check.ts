import { join } from 'node:path';
import { expect, it } from 'vitest';
import { ROOT, run, succeeds } from '../support.ts';
import { need } from './prepare.ts';

function config(secret: string): Promise<string> {
  const compose = succeeds('command -v docker-compose') ? ['docker-compose'] : ['docker', 'compose'];
  need(compose[0]!);
  const words = [...compose, '--file', join(ROOT, 'deploy/compose/compose.yaml'), 'config', '--services'];
  return run(words, { env: { ...process.env, ZKL_PEER_SECRET: secret } });
}

it('Compose accepts the file, but not without a peer secret', async () => {
  expect((await config('a-secret-for-this-test')).split('\n').sort()).toEqual(['zkl-1', 'zkl-2', 'zkl-3']);
  await expect(config('')).rejects.toThrow('at least 16 random characters');
});
