// Tests the audit log for calls that are neither writes nor refused by the policy.
import { createClient } from '@connectrpc/connect';
import { BackupService, SessionService } from '@zkl/protocol';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { openSession, StreamClient } from '../server/stream-client.ts';
import { Cleanup } from '../support/cleanup.ts';
import { startCluster } from '../support/cluster.ts';
import { ServerLog } from '../support/server-log.ts';
import { until } from '../support/until.ts';
import { codeOf, startGuarded, transportOf, type Guarded } from './support.ts';

const cleanup = new Cleanup();
let guarded: Guarded;
beforeAll(async () => void (guarded = await startGuarded(cleanup, { audit: { level: 'changes' } })));
afterAll(() => cleanup[Symbol.asyncDispose]());

it('the audit log records who takes a backup or reads the log', async () => {
  const backups = createClient(BackupService, guarded.as('ops'));
  await backups.backup({});
  await backups.readLog({});
  const who = { message: 'read', caller: 'ops', by: 'token', from: '127.0.0.1', code: 'OK', count: 1 };
  expect(guarded.events('audit').filter(({ message }) => message === 'read')).toMatchObject([
    { ...who, method: 'Backup' },
    { ...who, method: 'ReadLog' },
  ]);
});

it('the audit log records the error of a backup that fails without a quorum', async () => {
  await using own = new Cleanup();
  const logger = new ServerLog();
  const cluster = await startCluster(own, 3, { logger, audit: { level: 'changes' } });
  const { leaderId } = cluster;
  const backups = createClient(BackupService, transportOf(own, cluster.server(leaderId).address.port, 'gRPC'));
  await cluster.stop(cluster.ids.filter((id) => id !== leaderId));
  expect(await Promise.all([codeOf(backups.backup({})), codeOf(backups.readLog({}))])).toEqual([
    'NO_QUORUM',
    'NO_QUORUM',
  ]);
  await codeOf(backups.backup({ cancel: true }));
  const lines = logger.events('audit').filter(({ message }) => message === 'read');
  expect(lines.map(({ method, code }) => [method, code]).sort()).toEqual([
    ['Backup', 'NO_QUORUM'],
    ['ReadLog', 'NO_QUORUM'],
  ]);
});

it('the audit log records a wrong session secret in KeepAlive, Close and Attach', async () => {
  const { ref } = await openSession(createClient(SessionService, guarded.as('app')), 60_000);
  const session = { ...ref, secret: Buffer.from('guess') };
  const sessions = createClient(SessionService, guarded.as('other'));
  await codeOf(sessions.keepAlive({ session }));
  await codeOf(sessions.close({ session }));
  const stream = new StreamClient(guarded.as('other'), { session, attachment: 1n });
  await until('a goodbye', () => stream.goodbye);
  const line = { caller: 'other', from: '127.0.0.1', code: 'AUTH_FAILED', session: `0x${ref.sessionId.toString(16)}` };
  expect(guarded.events('audit').filter(({ message }) => message === 'refused')).toMatchObject(
    ['KeepAlive', 'Close', 'Attach'].map((method) => ({ ...line, method })),
  );
});
