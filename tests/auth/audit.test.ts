// Audit lines of calls that are neither writes nor refused by the policy.
import { createClient } from '@connectrpc/connect';
import { BackupService } from '@zkl/protocol';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { Cleanup } from '../support/cleanup.js';
import { startGuarded, type Guarded } from './support.js';

const cleanup = new Cleanup();
let guarded: Guarded;
beforeAll(async () => void (guarded = await startGuarded(cleanup, { audit: { level: 'changes' } })));
afterAll(() => cleanup[Symbol.asyncDispose]());

it('records who copies the data', async () => {
  const backups = createClient(BackupService, guarded.as('ops'));
  await backups.backup({});
  await backups.readLog({});
  const who = { message: 'read', caller: 'ops', by: 'token', from: '127.0.0.1', code: 'OK', count: 1 };
  expect(guarded.events('audit').filter(({ message }) => message === 'read')).toMatchObject([
    { ...who, method: 'Backup' },
    { ...who, method: 'ReadLog' },
  ]);
});
