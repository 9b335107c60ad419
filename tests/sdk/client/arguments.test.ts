/**
 * Every public function uses or refuses its arguments. A new function needs a row in `CALLS`, or
 * its name in `UNCHECKED`.
 */
import { EventEmitter } from 'node:events';
import * as sdk from '@zkl/client-sdk';
import * as backup from '@zkl/client-sdk/backup';
import * as inspect from '@zkl/client-sdk/inspect';
import * as web from '@zkl/client-sdk/web';
import * as telemetry from '@zkl/client-sdk/web/telemetry';
import * as nest from '@zkl/nestjs';
import * as cron from '@zkl/node-cron';
import * as redlock from '@zkl/redlock';
import * as redlock4 from '@zkl/redlock/v4';
import * as server from '@zkl/server';
import * as serverBackup from '@zkl/server/backup';
import * as certificates from '@zkl/server/internal/certificates';
import * as testing from '@zkl/testing';
import * as simulation from '@zkl/testing/simulation';
import { afterAll, describe, expect, it } from 'vitest';

const cluster = await testing.startTestCluster({ servers: 1 });
afterAll(() => cluster[Symbol.asyncDispose]());
const client = cluster.client();
const session = await client.session();
const codec = sdk.jsonCodec();
const work = (): void => undefined;
const { signal } = new AbortController();

const ENTRIES = {
  sdk,
  web,
  telemetry,
  backup,
  inspect,
  nest,
  cron,
  redlock,
  redlock4,
  server,
  serverBackup,
  certificates,
  testing,
  simulation,
};
/** Objects whose classes are not exported, or that use their state before the check. */
const INSTANCES = {
  client,
  cluster: client.cluster,
  register: client.register,
  transaction: client.transaction(),
  live: await sdk.liveValue(client, '/live', { schema: codec, default: 1 }),
  watch: client.watch('/'),
  ZklModule: { forRoot: nest.ZklModule.forRoot.bind(nest.ZklModule) },
  Redlock4: new redlock4.Redlock(client),
};

/** Marks the place of the options in a row. */
const OPTIONS = Symbol('options');

/** Each row has an owner, its functions, and all their arguments. */
const CALLS: [owner: string, names: string, ...args: unknown[]][] = [
  ['sdk', 'createClient previewSchedule', OPTIONS],
  ['web', 'createClient', OPTIONS],
  ['telemetry', 'createClient', OPTIONS],
  ['client', 'session connect', OPTIONS],
  ['client', 'get history exists children listChildren count quota watch mirror', '/a', OPTIONS],
  ['client', 'delete deleteRecursive', '/a', OPTIONS],
  ['client', 'create set put setQuota', '/a', null, OPTIONS],
  ['client', 'multiRead', [], OPTIONS],
  ['cluster', 'status statusAll whoami members level limits', OPTIONS],
  ['cluster', 'removeMembers', [2], OPTIONS],
  ['cluster', 'transferLeadership', 1, OPTIONS],
  ['cluster', 'planLevel setLimits', {}, OPTIONS],
  ['register', 'read', OPTIONS],
  ['register', 'write guess', 'x', OPTIONS],
  ['transaction', 'commit run', OPTIONS],
  ['transaction', 'delete deleteRecursive', '/a', OPTIONS],
  ['transaction', 'create set', '/a', 'x', OPTIONS],
  ['transaction', 'when', '/a', { exists: true }],
  ['watch', 'ready', OPTIONS],
  ['live', 'update', work, OPTIONS],
  [
    'sdk',
    'acquireLease releaseLease renewLease cancelLock claim leaderTerms liveValue lockHolder',
    client,
    '/a',
    OPTIONS,
  ],
  ['sdk', 'schedule scheduleEach onlyOne', client, 'job', OPTIONS, work],
  ['sdk', 'withLock', client, '/a', work, OPTIONS],
  ['sdk', 'withPermit', client, '/a', 1, work, OPTIONS],
  ['sdk', 'withPartitions runOnce', client, '/a', 1, work, OPTIONS],
  ['sdk', 'enqueue', client, '/a', 'x'],
  ['sdk', 'fencedGet', client, '/a', 1n],
  ['sdk', 'fencedSet', client, '/a', 'x', 1n],
  ['sdk', 'Lock LeaderElection', session, '/a', OPTIONS],
  ['sdk', 'Barrier Counter Group Queue ReadWriteLock', session, '/a'],
  ['sdk', 'MultiLock', session, ['/a']],
  ['sdk', 'DoubleBarrier Semaphore', session, '/a', 1],
  ['sdk', 'AtomicValue ServiceDirectory', client, '/a', codec],
  ['sdk', 'PersistentEphemeral', client, '/a', 'x', 5_000],
  ['sdk.TypedNode', 'get watch', OPTIONS],
  ['sdk.TypedNode', 'create set put update', work, OPTIONS],
  ['sdk.AtomicValue', 'get', OPTIONS],
  ['sdk.AtomicValue', 'update', work, OPTIONS],
  ['sdk.AtomicValue', 'compareAndSet', undefined, 1],
  ['sdk.Barrier', 'raise wait', OPTIONS],
  ['sdk.Counter', 'get', OPTIONS],
  ['sdk.Counter', 'add', 1, OPTIONS],
  ['sdk.DoubleBarrier', 'enter leave', OPTIONS],
  ['sdk.Group', 'join stay', session, 'a', 'x'],
  ['sdk.LeaderElection', 'lead leaders', OPTIONS],
  ['sdk.Lock', 'acquire tryAcquire', OPTIONS],
  ['sdk.MultiLock', 'acquire', OPTIONS],
  ['sdk.Queue', 'put', 'x'],
  ['sdk.Queue', 'take', OPTIONS],
  ['sdk.ReadWriteLock', 'acquireRead acquireWrite tryAcquireRead tryAcquireWrite', OPTIONS],
  ['sdk.Schedules', 'list', OPTIONS],
  ['sdk.Schedules', 'get runNow retry cancel pause resume remove', 'job', OPTIONS],
  ['sdk.Semaphore', 'acquire', OPTIONS],
  ['sdk.ServiceDirectory', 'announce', 'service', 'id', 1],
  ['backup', 'saveBackup', client, '', OPTIONS],
  ['inspect.Inspector', 'overview listClients listSessions', OPTIONS],
  ['inspect.Inspector', 'listLocks describeZnode listAttributes endSession endSessions', '/a', OPTIONS],
  ['nest', 'Locked OnlyOne Scheduled', 'a', OPTIONS],
  ['nest', 'WhileLeading', 'a'],
  ['nest.ClusterHealth', 'isHealthy', 'zkl', OPTIONS],
  ['ZklModule', 'forRoot', '127.0.0.1:1'],
  ['cron', 'zklCoordinator', client, OPTIONS],
  ['redlock', 'Redlock', client, OPTIONS],
  ['redlock.Redlock', 'acquire extend', ['a'], 1_000, OPTIONS],
  ['redlock.Redlock', 'using', ['a'], 1_000, OPTIONS, work],
  ['redlock4', 'Redlock', client, OPTIONS],
  ['Redlock4', 'lockWithOptions acquireWithOptions', 'a', 1_000, OPTIONS, work],
  ['server', 'createServer restoreServer', OPTIONS],
  ['server.ZklServer', 'client resync', OPTIONS],
  ['serverBackup', 'followCluster', {}, '', OPTIONS],
  ['certificates', 'writeAuthority writeCertificate ensureCertificate', OPTIONS],
  ['certificates', 'ensureAuthority', undefined],
  ['testing', 'startTestCluster', OPTIONS],
  ['testing.TestCluster', 'client', OPTIONS],
  ['testing.TestCluster', 'partition', [], OPTIONS],
  ['simulation', 'simulate', work, OPTIONS],
];

/** Functions with parameters that refuse no extra argument. */
const UNCHECKED: [owner: string, names: string][] = [
  // A refusal would leave a server running, or a lock held.
  ['server.ZklServer', 'stop'],
  ['redlock.Redlock', 'release'],
  // As a listener, it receives any value. The tests of the grace period check what it refuses.
  ['client', 'close'],
  // These have no options, or only compute a value.
  ['client', 'node onState onHistory'],
  ['transaction', 'check checkAbsent advanceSequence get exists'],
  ['live', 'onChange'],
  ['watch', 'forEach'],
  ['sdk', 'checkJobDefinition isZklError jsonCodec TypedNode TokenGuard Schedules'],
  ['sdk.TokenGuard', 'admit'],
  ['sdk.PersistentEphemeral', 'set'],
  ['sdk.ServiceDirectory', 'follow'],
  ['backup', 'backupSource makePrivateDirectory renameFile'],
  ['inspect', 'Inspector findPathProblem findDeadlocks escapeControls compareDigests'],
  ['inspect', 'missingClientsNotes clockNotes servingNotes securityNotes'],
  ['nest', 'ClusterHealth ZklModule'],
  ['redlock', 'Lock'],
  ['redlock.Lock', 'extend'],
  ['redlock4', 'Lock'],
  ['redlock4.Lock', 'unlock extend'],
  ['Redlock4', 'quit lock acquire unlock release extend'],
  ['server', 'ZklServer createProcessLogger loadOptions resolveOptions addReflection'],
  ['server', 'formatAddress parseAddress parseMembers'],
  ['server.ZklServer', 'expireSession'],
  ['serverBackup', 'readBackupHead isFollowFolder loadBackup replayChanges parseUntil isAfter verifyBackup'],
  ['certificates', 'altNameOf authorityFilesIn describeCertificates'],
  ['testing', 'TestCluster TestServer'],
  ['testing.TestCluster', 'server leader restart isolate crash delay expireSession'],
  ['testing.TestServer', 'slowDisk failDisk'],
  // Not part of the type `Watch`.
  ['watch', 'onHandedOut onStanding onBatch joinGroup stepOf onSingle onAnswer onThrown onEnd'],
];

type AnyFunction = (...args: unknown[]) => unknown;
const isClass = (value: unknown): boolean => typeof value === 'function' && /^class\b/.test(String(value));

/** The methods of a class are called on its prototype: a refusal must precede any use of state. */
const owners = new Map<string, object>(Object.entries({ ...ENTRIES, ...INSTANCES }));
for (const [entry, exports] of Object.entries(ENTRIES)) {
  for (const [name, value] of Object.entries(exports) as [string, { prototype: object }][])
    if (isClass(value) && !name.endsWith('Error')) owners.set(`${entry}.${name}`, value.prototype);
}

function functionOf(owner: string, name: string): AnyFunction {
  return Reflect.get(owners.get(owner)!, name) as AnyFunction;
}

function methodNames(object: object): string[] {
  if (object === Object.prototype || object === EventEmitter.prototype) return [];
  const own = Object.entries(Object.getOwnPropertyDescriptors(object))
    .filter(([name, property]) => name !== 'constructor' && 'value' in property)
    .map(([name]) => name);
  return [...own, ...methodNames(Object.getPrototypeOf(object) as object)];
}

async function call(owner: string, name: string, args: unknown[]): Promise<void> {
  const fn = functionOf(owner, name);
  const result: unknown = await (isClass(fn) ? Reflect.construct(fn, args) : fn.apply(owners.get(owner), args));
  // A generator runs only when it is iterated.
  if (name === 'leaders') await (result as AsyncIterator<unknown>).next();
}

it('lists every public function that has a parameter', () => {
  const listed = new Set(
    [...CALLS, ...UNCHECKED].flatMap(([owner, names]) => names.split(' ').map((name) => functionOf(owner, name))),
  );
  expect(listed).not.toContain(undefined);
  const missing = [...owners].flatMap(([owner, object]) =>
    (owner in ENTRIES ? Object.keys(object) : methodNames(object))
      .filter((name) => {
        const fn = functionOf(owner, name);
        if (typeof fn !== 'function' || listed.has(fn)) return false;
        return isClass(fn) ? !name.endsWith('Error') : !/^[^(]*\(\)/.test(String(fn));
      })
      .map((name) => `${owner}.${name}`),
  );
  expect(missing).toEqual([]);
});

it.each(CALLS.flatMap(([owner, names, ...args]) => names.split(' ').map((name) => [owner, name, args] as const)))(
  '%s.%s refuses misplaced options, and shows the right call',
  async (owner, name, args) => {
    const withOptions = (options: unknown) => args.map((arg) => (arg === OPTIONS ? options : arg));
    const rightCall = new RegExp(`Call (new )?${name}\\(|for await|Example: 'zkl:`);
    await expect(call(owner, name, [...withOptions({}), { timeoutMs: 5_000 }])).rejects.toThrow(rightCall);
    if (!args.includes(OPTIONS)) return;
    for (const wrong of [3, work, Promise.resolve({}), signal, new URL('zkl://127.0.0.1:1')])
      await expect(call(owner, name, withOptions(wrong))).rejects.toThrow(rightCall);
  },
);

it.each(['sdk', 'web', 'telemetry'])('%s.createClient refuses any options after an address', async (owner) => {
  const calling = call(owner, 'createClient', ['127.0.0.1:1', { password: 'secret' }]);
  await expect(calling).rejects.toMatchObject({ code: 'BAD_ARGUMENTS', outcome: 'rejected' });
  await expect(calling).rejects.not.toThrow('secret');
});

describe('an AbortController stands for options with its signal', () => {
  const calls: Record<string, (options: AbortController) => Promise<unknown>> = {
    get: (options) => client.get('/', options),
    children: (options) => client.children('/', options)[Symbol.asyncIterator]().next(),
    connect: (options) => client.connect(options),
    session: (options) => client.session(options),
    status: (options) => client.cluster.status(options),
    statusAll: (options) => client.cluster.statusAll(options),
    withLock: (options) => sdk.withLock(client, '/aborted', work, options),
    acquire: (options) => new sdk.Lock(session, '/aborted').acquire(options),
    take: (options) => new sdk.Queue(session, '/aborted').take(options),
    runOnce: ({ signal }) => {
      const options = Object.assign(new AbortController(), { keepMs: 86_400_000 });
      options.abort(signal?.reason);
      return sdk.runOnce(client, 'aborted', 1, work, options);
    },
    claim: (options) =>
      sdk.claim(client, '/aborted', Object.assign(Object.create({ signal: options.signal }) as object, { keepMs: 1 })),
    add: (options) => new sdk.Counter(client, '/aborted').add(1, options),
    update: (options) => new sdk.AtomicValue(client, '/aborted', codec).update(() => 1, options),
    list: (options) => new sdk.Schedules(client).list(options),
    cancel: (options) => new sdk.Schedules(client).cancel('aborted', options),
    retry: (options) => new sdk.Schedules(client).retry('aborted', options),
  };
  const controller = new AbortController();
  controller.abort();

  it.each(Object.entries(calls))('in %s', async (_, run) => {
    await expect(run(controller)).rejects.toThrow('was aborted');
  });

  it('in loops', async () => {
    for (const loop of [sdk.leaderTerms(client, '/aborted', controller), client.node('/live', codec).watch(controller)])
      expect(await loop.next()).toMatchObject({ done: true });
  });
});

describe('a harmless argument stays harmless', () => {
  it('from an event, a promise, a scheduler or a lock', async () => {
    const counter = new sdk.Counter(client, '/count');
    const add = counter.add.bind(counter, 1) as AnyFunction;
    const extras = [[{}, 'SIGTERM', 15], [new Event('click')], [new Date()], [false]];
    for (const extra of extras) await add(...extra);
    await add({}, await client.exists('/'));
    await add({}, { date: new Date(), triggeredAt: new Date() });
    await sdk.withLock(client, '/lock', add.bind(undefined, {}));
    expect(await counter.get()).toBe(7n);
  });

  it("from a collection, and ZooKeeper's numbers for the defaults", async () => {
    const steps = client.transaction();
    for (const path of ['/x', '/y', '/z']) steps.create(path, '', 0 as never);
    ['/x', '/y'].forEach(steps.delete.bind(steps) as AnyFunction);
    expect((await steps.delete('/z', -1 as never).commit()).results).toHaveLength(6);
  });

  it('from a signal', async () => {
    const lock = new sdk.Lock(session, '/signal');
    expect(await (lock.tryAcquire.bind(lock) as AnyFunction)('SIGUSR2', 12)).toHaveProperty('token');
  });

  it('when a session closes', async () => {
    const closing = await client.session();
    await (closing.close.bind(closing) as AnyFunction)(0, { timeoutMs: 1 });
    expect(closing.state).toBe('closed');
  });
});
