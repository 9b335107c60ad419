import {
  ACL_ENTRIES_MAX,
  GUARDED_OPERATIONS_MAX,
  LEVEL_OF_MEMBERS,
  LEVEL_OF_ZOOKEEPER,
  OPEN_ACL,
  PERMISSION_ALL,
  PERMISSION_READ,
  type Acl,
  type AuthId,
  type Command,
  type CreateCommand,
  type Result,
  type TransactionOperation,
} from '@zkl/wire';
import { describe, expect, it } from 'vitest';
import { ChangeHistory } from '../history/change-history.ts';
import { ChangeView } from '../history/change-view.ts';
import { aclBytes } from '../store/acl-table.ts';
import { Feeder } from '../testing/block-feeder.ts';
import { stream } from '../testing/dump.ts';
import { ZnodeStateMachine, type ZnodeStateMachineOptions } from '../znode-state-machine.ts';

const ANN = { scheme: 'digest', id: 'ann:hash' };
const ONLY_ANN: Acl = [{ permissions: PERMISSION_ALL, ...ANN }];
const READ_ONLY: Acl = [{ permissions: PERMISSION_READ, scheme: 'world', id: 'anyone' }];

const create = (path: string, acl?: Acl): CreateCommand => ({
  kind: 'create',
  path,
  data: null,
  mode: 'persistent',
  acl,
});
const set = (path: string): Command => ({ kind: 'set', path, data: null, expectedVersion: -1 });
const setAcl = (path: string, acl: Acl, expectedVersion = -1): Command => ({
  kind: 'setAcl',
  path,
  acl,
  expectedVersion,
});
const remove = (path: string) => ({ kind: 'delete' as const, path, expectedVersion: -1 });
const check = (path: string) => ({ kind: 'check' as const, path, expectedVersion: -1 });
const multi = (then: TransactionOperation[]): Command => ({ kind: 'transaction', compares: [], then, else: [] });
/** A distinct ACL of about 10 KB for each number. */
const large = (number: number): Acl => [
  ...ONLY_ANN,
  { permissions: 1, scheme: 'x509', id: `CN=${number}`.padEnd(10_000) },
];

/** The kind or error code of a result. For a failed transaction, the code of the failed step. */
function outcomeOf(result: Result): string {
  const error = (result.kind === 'transaction' ? result.results : [result]).find((one) => one.kind === 'error');
  return error?.code ?? result.kind;
}

function setUp(options: ZnodeStateMachineOptions = {}, level = LEVEL_OF_ZOOKEEPER) {
  const feeder = new Feeder(options);
  feeder.raiseLevel(level);
  const session = feeder.open();
  const write = (command: Command, authIds: AuthId[] = [ANN], attachment = 0): string =>
    outcomeOf(feeder.send(command, { session, guard: { attachment, authIds } }));
  return { feeder, machine: feeder.machine, session, write };
}

const bytesOf = (machine: ZnodeStateMachine): Buffer =>
  Buffer.concat(Array.from(machine.snapshot(), (chunk) => chunk.slice()));

describe('a guarded write (from a ZooKeeper connection)', () => {
  it("a ZooKeeper client's write is malformed below feature level 4, as it is for earlier releases", () => {
    const { feeder, machine, session, write } = setUp({}, LEVEL_OF_MEMBERS);
    expect(write(create('/a'))).toBe('MARSHALLING_ERROR');
    expect(outcomeOf(feeder.send({ kind: 'sessionAttach' }, { session }))).toBe('MARSHALLING_ERROR');
    expect([machine.znodeCount, machine.session(session)?.attachment]).toEqual([1, 0]);
  });

  it("a ZooKeeper client's write is checked against the ACL before the version, and a native write is not", () => {
    const { feeder, write } = setUp();
    write(create('/a', ONLY_ANN));
    write(create('/a/b'));
    const denied = [
      create('/a/b'),
      { ...set('/a'), expectedVersion: 9 },
      remove('/a/b'),
      remove('/a/missing'),
      setAcl('/a', OPEN_ACL, 9),
      multi([check('/a')]),
    ];
    expect(denied.map((command) => write(command, []))).toEqual(denied.map(() => 'NO_AUTH'));
    expect(feeder.set('/a', 'native').kind).toBe('set');
    expect(write(set('/a/b'), [])).toBe('set');
  });

  it("a ZooKeeper client's write matches the client's IP address against a network in the ACL", () => {
    const { write } = setUp();
    write(create('/a', [{ permissions: PERMISSION_ALL, scheme: 'ip', id: '10.1.0.0/16' }]));
    const from = (id: string): string => write(set('/a'), [{ scheme: 'ip', id }]);
    expect(['::ffff:10.1.9.9', '10.2.0.1'].map(from)).toEqual(['set', 'NO_AUTH']);
  });

  it("a ZooKeeper client's write is fenced once its session is attached elsewhere, but a retry gets its first result", () => {
    const { feeder, session, write } = setUp();
    const tags = {
      session,
      guard: { attachment: 0, authIds: [] },
      writeId: { clientId: 'c', requestId: 1, answeredThrough: 0 },
    };
    const first = feeder.send(create('/a'), tags);
    expect(feeder.send({ kind: 'sessionAttach' }, { session })).toMatchObject({
      kind: 'sessionAttached',
      attachment: 1,
    });
    expect([0, 2, 1].map((attachment) => write(create('/b'), [], attachment))).toEqual([
      'SESSION_MOVED',
      'SESSION_MOVED',
      'created',
    ]);
    expect(feeder.send(create('/a'), tags)).toEqual(first);
    feeder.send({ kind: 'sessionClose' }, { session });
    expect(write(create('/c'))).toBe('SESSION_EXPIRED');
  });

  it("a ZooKeeper client's write changes only the ACL and aversion with setAcl, and triggers no watch", () => {
    const history = new ChangeHistory({ changesMax: 10 });
    const { machine, write } = setUp({ history });
    write(create('/a'));
    const before = machine.exists('/a');
    expect([1, 0].map((version) => write(setAcl('/a', READ_ONLY, version)))).toEqual(['BAD_VERSION', 'set']);
    expect(machine.exists('/a')).toEqual({
      kind: 'exists',
      stat: { ...('stat' in before && before.stat), aversion: 1 },
    });
    expect([machine.aclOf('/a'), machine.aclOf('/'), machine.aclOf('/missing'), history.end]).toEqual([
      READ_ONLY,
      OPEN_ACL,
      undefined,
      1,
    ]);
  });
});

describe('a guarded transaction', () => {
  it("a ZooKeeper client's transaction is checked against the ACLs that its earlier steps made, and a rollback restores all ACLs", () => {
    const { machine, write } = setUp();
    write(create('/old', ONLY_ANN));
    const { dataBytes } = machine;
    expect(write(multi([remove('/old'), create('/a', READ_ONLY), create('/a/b')]))).toBe('NO_AUTH');
    expect([machine.aclOf('/old'), machine.aclCount, machine.dataBytes]).toEqual([ONLY_ANN, 1, dataBytes]);
  });

  it("a ZooKeeper client's transaction may have 65,536 steps", { tags: 'slow' }, () => {
    const { machine, write } = setUp();
    const steps = Array.from({ length: GUARDED_OPERATIONS_MAX + 1 }, (_, i) => create(`/${i}`, ONLY_ANN));
    expect([write(multi(steps)), write(multi(steps.slice(1)))]).toEqual(['BAD_ARGUMENTS', 'transaction']);
    expect(machine.znodeCount).toBe(GUARDED_OPERATIONS_MAX + 1);
  });

  it(
    "a ZooKeeper client's transaction evaluates each distinct ACL once, and at most 262,144 entries",
    { tags: 'slow' },
    () => {
      const { write } = setUp();
      const padding = Array.from({ length: ACL_ENTRIES_MAX - 2 }, () => ({ permissions: 0, scheme: '', id: '' }));
      const paths = Array.from({ length: 1_025 }, (_, i) => `/${i}`);
      write(multi(paths.map((id) => create(id, [...ONLY_ANN, { permissions: 0, scheme: '', id }, ...padding]))));
      const checks = paths.map(check);
      expect(write(multi([...checks.slice(1), ...checks.slice(1)]))).toBe('transaction');
      expect(write(multi(checks))).toBe('TOO_MANY_NODES');
    },
  );
});

describe('the state with ACLs', () => {
  it('the state machine stores equal ACLs once, in memory and in snapshots, and frees them with their last znode', async () => {
    const { machine, write } = setUp();
    const paths = ['/a', '/b', '/c'];
    for (const path of paths) write(create(path));
    const [openBytes, openSnapshot] = [machine.dataBytes, bytesOf(machine).length];
    for (const path of paths) write(setAcl(path, large(1)));
    expect(machine.dataBytes - openBytes).toBe(aclBytes(large(1)));
    expect(bytesOf(machine).length - openSnapshot).toBeLessThan(11_000);
    const restored = new ZnodeStateMachine();
    await restored.restore(stream(machine.snapshot()));
    expect([restored.dataBytes, restored.aclCount, restored.aclOf('/c')]).toEqual([machine.dataBytes, 1, large(1)]);
    for (const path of paths) write(setAcl(path, OPEN_ACL));
    expect([machine.dataBytes, machine.aclCount]).toEqual([openBytes, 0]);
  });

  it.each([
    ['open', 2_000, OPEN_ACL],
    ['restricted', 2_000, ONLY_ANN],
    ['open', 1, OPEN_ACL],
  ])('a snapshot in progress keeps the old %s ACL of a znode of %i bytes', async (_, bytes, acl) => {
    const { machine, write } = setUp();
    write({ ...create('/a', acl), data: new Uint8Array(bytes) });
    const [digest, snapshot] = [machine.digest, machine.snapshot()];
    expect(write(setAcl('/a', READ_ONLY))).toBe('set');
    const copy = new ZnodeStateMachine();
    await copy.restore(stream(snapshot));
    expect(copy.digest).toBe(digest);
  });

  it('the state machine has the digest and snapshot of native writes while all znodes are open', () => {
    const [guarded, native] = [setUp(), setUp()];
    guarded.write(create('/a', OPEN_ACL));
    native.feeder.create('/a', null);
    expect(bytesOf(guarded.machine)).toEqual(bytesOf(native.machine));
  });

  it('the state machine has a digest that depends on which znode has which ACL, and on attachment numbers', () => {
    const digestOf = (a: Acl, b: Acl, last: Command = { kind: 'reap', nodes: [] }): string => {
      const { feeder, machine, session, write } = setUp();
      write(multi([create('/a', a), create('/b', b)]));
      feeder.send(last, { session });
      return machine.digest;
    };
    const digests = [
      digestOf(OPEN_ACL, OPEN_ACL),
      digestOf(ONLY_ANN, READ_ONLY),
      digestOf(READ_ONLY, ONLY_ANN),
      digestOf(OPEN_ACL, OPEN_ACL, { kind: 'sessionAttach' }),
    ];
    expect(new Set(digests).size).toBe(digests.length);
  });
});

describe('the change history', () => {
  it('the change history keeps a change whose ACL alone is too large, and no ACL after a reset', () => {
    const history = new ChangeHistory({ changesMax: 1, bytesMax: 4_096 });
    const { machine, write } = setUp({ history });
    const view = new ChangeView();
    write(create('/a', large(1)));
    expect([history.read(history.first, view), view.acl]).toEqual([true, large(1)]);
    history.reset(machine.appliedZxid);
    write(create('/b'));
    expect([history.read(history.first, view), view.acl]).toEqual([true, OPEN_ACL]);
  });

  it('the change history has the ACLs of a znode and its parent at the time of each change, also in reused rows', () => {
    const history = new ChangeHistory({ changesMax: 3 });
    const { write } = setUp({ history });
    const acls = (): Acl[][] => {
      const view = new ChangeView();
      const found: Acl[][] = [];
      for (let position = history.first; history.read(position, view); position++)
        found.push([view.acl, view.parentAcl]);
      return found;
    };
    for (const command of [create('/a', ONLY_ANN), create('/a/b', READ_ONLY), setAcl('/a', OPEN_ACL), remove('/a/b')])
      write(command);
    expect(acls()).toEqual([
      [ONLY_ANN, OPEN_ACL],
      [READ_ONLY, ONLY_ANN],
      [READ_ONLY, OPEN_ACL],
    ]);
    write(multi([create('/x', ONLY_ANN), check('/missing')]));
    for (let i = 0; i < 3; i++) write(set('/a'));
    expect(acls().flat()).toEqual(new Array(6).fill(OPEN_ACL));
  });

  it('the change history drops changes before their distinct ACLs exceed its size limit', { tags: 'slow' }, () => {
    const bytesMax = 1 << 20;
    const history = new ChangeHistory({ changesMax: 1_000, bytesMax });
    const { feeder, write } = setUp({ history });
    write(create('/a', large(0)));
    for (let i = 0; i < 200; i++) feeder.set('/a', null);
    expect(history.first).toBe(0);
    for (let i = 1; i <= 200; i++) {
      write(setAcl('/a', large(i)));
      feeder.set('/a', null);
    }
    expect(history.end - history.first).toBe(Math.floor(bytesMax / aclBytes(large(0))));
  });
});
