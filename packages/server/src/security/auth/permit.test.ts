import { asCaller, CommandReader, encodeCommand, LEVEL_OF_CALLERS } from '@zkl/wire';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { silentLogger, type LogFields, type Logger } from '../../base/logging/logger.ts';
import { AuditLog } from '../audit-log.ts';
import { CallerStamper } from './prefix-writes-with-caller.ts';
import type { Trust } from './identify-caller.ts';
import { NEEDS } from './required-rights.ts';
import { Permit } from './permit.ts';
import { Policy } from './policy.ts';
import { Refusals } from './denied-call-tracker.ts';
import { CLOCK_TOLERANCE_MS, JwtVerifier } from './jwt-verifier.ts';
import { readToken, type PresentedToken } from './bearer-tokens.ts';

beforeEach(() => void vi.useFakeTimers({ now: 1_000_000 }));
afterEach(() => void vi.useRealTimers());

const REFUSED = 'CREDENTIALS_REFUSED';
const hashOf = (token: string): string => (readToken(token) as { hash: string }).hash;
const jwt = (subject: string, key = 'key') => ({ by: 'jwt', subject, key, expiresAtMs: Date.now() + 1_000 }) as const;
const watch = (permit: Permit, path = '/apps/ann') => permit.check(NEEDS.watch, path)?.code;

/** Each caller owns `/apps/NAME`. Its name is also its token, subject and certificate name. */
function trustOf(names: string[], enforce = true): Trust {
  const byName = new Map(names.map((name) => [name, name]));
  const policy = new Policy({
    digest: '',
    enforce,
    callers: new Set(names),
    owners: { certificate: byName, subject: byName, token: new Map(names.map((name) => [hashOf(name), name])) },
    groups: new Map(),
    grants: [
      ...[...names, 'anyone'].map((to) => ({ to, path: `/apps/${to}`, allow: ['admin'] as const, line: 1 })),
      { to: 'anyone', path: '/legacy', allow: ['zookeeper'], line: 2 },
    ],
    cluster: [],
  });
  const signed = new JwtVerifier('issuer', 'audience');
  signed.setKeys([{ fingerprint: 'key', jwk: {} }]);
  return { policy, signed };
}

function setUp(token?: PresentedToken, names?: string[], isZooKeeper = false) {
  const log: LogFields[] = [];
  const keep = (fields: LogFields): void => void log.push(fields);
  const logger: Logger = { ...silentLogger, info: keep, warn: keep, child: () => logger };
  const audit = new AuditLog('changes', logger);
  const refusals = new Refusals(audit, silentLogger);
  const trust = trustOf(['ann', 'bob']);
  const issuer = { trust, audit, refusals, held: new Set<Permit>(), hasPolicy: true, check: readToken };
  const certificate = names && { names, addresses: [], commonName: '', issuer: '', expiresAtMs: Infinity };
  const permit = new Permit(issuer, { address: undefined, encrypted: true, certificate, isZooKeeper }, token);
  return { permit, log, issuer, setCallers: (...callers: string[]) => (issuer.trust = trustOf(callers)) };
}

function deletion(path: string, clientId?: string): CommandReader {
  const tags = clientId === undefined ? {} : { writeId: { clientId, requestId: 1, answeredThrough: 0 } };
  const bytes = encodeCommand({ kind: 'delete', path, expectedVersion: -1 }, tags);
  const reader = new CommandReader();
  reader.read(bytes, 0, bytes.length);
  return reader;
}

it('gives a caller its own rights and no others', () => {
  const { permit } = setUp(readToken('ann'));
  const paths = ['/apps/ann', '/apps/bob'];
  expect(permit.callerName).toBe('ann');
  expect(paths.map((path) => watch(permit, path))).toEqual([undefined, 'NO_AUTH']);
  expect(paths.map((path) => permit.checkCommand(deletion(path))?.code)).toEqual([undefined, 'NO_AUTH']);
  expect(paths.map((path) => permit.allows(NEEDS.watch, path))).toEqual([true, false]);
  expect(permit.requiredDepth(deletion('/apps/ann/a'))).toBe(1);
  expect(permit.checkBeforeBody('/zkl.v1.BackupService/Backup')?.code).toBe('NO_AUTH');
});

it('grants the right "zookeeper" only on a ZooKeeper connection', () => {
  expect(watch(setUp().permit, '/legacy')).toBe('NO_AUTH');
  expect(watch(setUp(undefined, undefined, true).permit, '/legacy')).toBeUndefined();
});

it.each([
  ['an unknown token', () => setUp(readToken('eve'))],
  ['a malformed token', () => setUp(readToken(''))],
  ['a JWT of an unknown subject', () => setUp(jwt('eve'))],
  ['a JWT whose key was removed', () => setUp(jwt('ann', 'old key'))],
  ['a certificate of two callers', () => setUp(undefined, ['ann', 'bob'])],
])('refuses %s even what anyone may do', (_name, connect) => {
  const { permit } = connect();
  expect(watch(permit, '/apps/anyone')).toBe(REFUSED);
  expect(permit.checkCommand(deletion('/apps/anyone'))?.code).toBe(REFUSED);
  expect(permit.checkHeartbeat('KeepAlive', 1_001)?.code).toBe(REFUSED);
  expect(permit.allows(NEEDS.watch, '/apps/anyone')).toBe(false);
  expect(permit.checkMethod('/zkl.v1.AuthService/WhoAmI')).toBeUndefined();
});

it.each([
  ['token', () => setUp(readToken('ann'))],
  ['JWT', () => setUp(jwt('ann'))],
  ['certificate', () => setUp(undefined, ['ann'])],
])('revokes a %s permanently when its caller leaves the policy', async (_name, connect) => {
  const { permit, setCallers } = connect();
  setCallers('ann');
  expect(watch(permit)).toBeUndefined();
  setCallers();
  expect([watch(permit), permit.isRevoked]).toEqual([REFUSED, true]);
  setCallers('ann');
  expect((await permit.authenticate('ann'))?.code).toBe(REFUSED);
});

it('notifies its listeners when a JWT expires', () => {
  const { permit } = setUp(jwt('ann'));
  const codes: unknown[] = [];
  permit.onChange(() => codes.push(watch(permit)));
  expect(permit.tokenHoldsMs).toBe(1_000);
  vi.advanceTimersByTime(999 + CLOCK_TOLERANCE_MS);
  expect(codes).toEqual([]);
  vi.advanceTimersByTime(1);
  expect(codes).toEqual([REFUSED]);
});

it('notices a change of the policy from before its first listener', async () => {
  const { permit, setCallers } = setUp(readToken('ann'));
  setCallers();
  permit.onChange(() => undefined);
  await Promise.resolve();
  expect(watch(permit)).toBe(REFUSED);
});

it("keeps its token after a failed renewal, and is revoked by another caller's", async () => {
  const { permit } = setUp();
  expect([await permit.authenticate('ann'), await permit.authenticate('ann')]).toEqual([undefined, undefined]);
  expect([(await permit.authenticate('eve'))?.code, watch(permit)]).toEqual([REFUSED, undefined]);
  expect([(await permit.authenticate('bob'))?.code, watch(permit)]).toEqual([REFUSED, REFUSED]);
  expect((await permit.authenticate('bob'))?.code).toBe(REFUSED);
});

it('refuses a client id that is short enough to guess', () => {
  const { permit } = setUp();
  const codeOf = (path: string, length: number) => permit.checkCommand(deletion(path, 'x'.repeat(length)))?.code;
  expect(codeOf('/apps/anyone', 21)).toBe('BAD_ARGUMENTS');
  expect(codeOf('/apps/anyone', 22)).toBeUndefined();
  expect(codeOf('/apps/ann', 22)).toBe('NO_AUTH');
});

it('does not let anyone keep the session of a named caller alive', () => {
  const [ann, anyone] = [setUp(readToken('ann')).permit, setUp().permit];
  expect(anyone.checkHeartbeat('KeepAlive', ann.storedTimeoutMs(1_000))?.code).toBe('NO_AUTH');
  expect(anyone.checkHeartbeat('KeepAlive', anyone.storedTimeoutMs(1_001))).toBeUndefined();
  expect(ann.checkHeartbeat('KeepAlive', ann.storedTimeoutMs(1_000))).toBeUndefined();
  expect(ann.reportedTimeoutMs(ann.storedTimeoutMs(1_000))).toBe(1_000);
});

it('refuses a ZooKeeper session whose token has left the policy', () => {
  const { permit, setCallers } = setUp();
  const hashes = ['ann', 'bob', 'eve'].map((token) => permit.knownHashOf(token));
  setCallers('bob');
  expect(hashes.map((hash) => permit.checkSessionToken('Ping', hash)?.code)).toEqual([REFUSED, undefined, undefined]);
  expect(watch(permit, '/apps/anyone')).toBeUndefined();
});

it("audits refusals and operators' calls with their caller", () => {
  const { permit, log } = setUp(readToken('ann'));
  const session = { epoch: 1, counter: 1 };
  permit.checkCommand(deletion('/apps/bob'));
  permit.auditWrongSecret('Close', session);
  permit.auditEndSession(session, undefined);
  permit.auditMembers('RemoveMembers', [2], undefined);
  permit.auditRead(NEEDS.backup);
  const methods = ['Delete', 'Close', 'EndSession', 'RemoveMembers', 'Backup'];
  expect(log).toMatchObject(methods.map((method) => ({ event: 'audit', caller: 'ann', by: 'token', method })));
});

it('neither refuses nor revokes with "enforce: false"', async () => {
  const { permit, issuer } = setUp(readToken('ann'));
  issuer.trust = trustOf(['ann', 'bob'], false);
  expect([await permit.authenticate('bob'), permit.callerName]).toEqual([undefined, 'bob']);
  issuer.trust = trustOf([], false);
  expect([watch(permit), permit.allows(NEEDS.backup), permit.isRevoked]).toEqual([undefined, true, false]);
});

it('refuses all calls after a wrong first token, until a valid one follows', async () => {
  const { permit } = setUp();
  await permit.authenticate('eve');
  expect(watch(permit, '/apps/anyone')).toBe(REFUSED);
  expect([await permit.authenticate('ann'), watch(permit), permit.tokenHoldsMs]).toEqual([undefined, undefined, 0]);
});

it('is revoked when a JWT expires that was presented on an open connection', async () => {
  const { permit, issuer } = setUp();
  const listener = vi.fn();
  const stop = permit.onChange(() => undefined);
  stop();
  permit.onChange(listener);
  stop();
  issuer.check = (subject) => jwt(subject);
  await permit.authenticate('ann');
  permit.refresh();
  vi.advanceTimersByTime(1_000);
  expect([permit.tokenHoldsMs, issuer.held.has(permit)]).toEqual([CLOCK_TOLERANCE_MS, true]);
  vi.advanceTimersByTime(CLOCK_TOLERANCE_MS);
  expect(permit.isRevoked).toBe(true);
  expect(listener).toHaveBeenCalledTimes(2);
});

it.each([
  [undefined, ['ann']],
  [readToken('eve'), ['eve']],
])('audits no certificate that matches a caller, or that a token overrides (%#)', (token, names) => {
  const { permit, log } = setUp(token, names);
  watch(permit, '/');
  expect(log).toMatchObject([{ certificate: undefined }]);
});

it('stamps the writes of a stream with its first caller, also after the caller has changed', () => {
  const { permit, setCallers } = setUp(undefined, ['eve']);
  const stamper = new CallerStamper(permit);
  const { bytes } = deletion('/a', 'client');
  const stamp = (by: CallerStamper): number[] => [...by.named(bytes, LEVEL_OF_CALLERS)];
  const as = (name: string): number[] => [...asCaller(Buffer.from(name), bytes)];
  expect([stamper.isOutdated, stamp(stamper), stamper.isOutdated]).toEqual([false, as(''), false]);
  setCallers('eve');
  permit.refresh();
  expect([stamp(stamper), stamper.isOutdated]).toEqual([as(''), true]);
  expect(stamp(new CallerStamper(permit))).toEqual(as('eve'));
});

it.each([{ level: LEVEL_OF_CALLERS - 1 }, { hasId: false }, { isZooKeeper: true }, { enforce: false }])(
  'does not stamp a write with %j',
  ({ level = LEVEL_OF_CALLERS, hasId = true, isZooKeeper = false, enforce = true }) => {
    const { permit, issuer } = setUp(readToken('ann'), undefined, isZooKeeper);
    issuer.trust = trustOf(['ann'], enforce);
    permit.refresh();
    const { bytes } = deletion('/a', hasId ? 'client' : undefined);
    expect(new CallerStamper(permit).named(bytes, level)).toBe(bytes);
  },
);
