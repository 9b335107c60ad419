import { ZnodeStateMachine } from '@zkl/state-machine';
import { CREATE_MODES, decodeCommand, encodeCommand, type Command, type CommandTags, type Result } from '@zkl/wire';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { Failure } from '../../base/errors/request-failure.ts';
import type { Permit } from '../../security/auth/permit.ts';
import { LevelGate } from '../../replica/feature-levels/level-gate.ts';
import { growthOf } from '../leader/estimate-data-growth.ts';
import { admitWrite } from './admit-write.ts';
import { parentsToSend, resultOfParents } from './create-parents.ts';
import { CLIENT, rulesOf } from '../../testing/test-write-rules.ts';
import { permitFor } from '../../testing/test-permit.ts';

const SESSION = { epoch: 1, counter: 2 };
const WRITE_ID = { clientId: 'c'.repeat(22), requestId: 1, answeredThrough: 0 };

/** A state machine with one session, and the admission of a server in front of it. */
class Replica {
  readonly state = new ZnodeStateMachine();
  /** The feature level that the admitting server sees, which may be behind that of the log. */
  level: number;

  constructor(level: number) {
    this.level = level;
    const { limits } = this.state.rules;
    this.write({ kind: 'raiseLevel', level: 3, limits, history: { id: new Uint8Array(16) } });
    this.write({ kind: 'sessionOpen', timeoutMs: 1_000, secretHash: new Uint8Array(32) });
  }

  write(command: Command, permit?: Permit, tags: CommandTags = {}): Result | Failure {
    const request = encodeCommand(command, tags);
    const logged = admitWrite(rulesOf(this.level, 10_000), request, { ...CLIENT, permit });
    if ('code' in logged) return logged;
    const payload = Buffer.concat([Buffer.alloc(4), logged]);
    payload.writeUInt32LE(logged.length);
    const firstCounter = this.state.appliedZxid.counter + 1;
    const [result] = this.state.apply({ epoch: 1, leader: 1, firstCounter, count: 1, timeMs: 1, payload });
    return command.kind === 'transaction' ? result! : resultOfParents(request, result!);
  }

  has(path: string): boolean {
    return this.state.get(path).kind === 'node';
  }
}

function put(path: string, bytes = 1): Command {
  return { kind: 'put', path, data: new Uint8Array(bytes) };
}

describe.each([2, 3])('at feature level %i', (level) => {
  const { permit } = permitFor('/apps/a');

  it('creates the granted znode and the parents below it, and none above it', () => {
    const replica = new Replica(level);
    const sequential = { kind: 'createWithParents', data: null, mode: 'persistentSequential' } as const;
    for (const command of [put('/apps/a'), put('/apps/a/x/y'), { ...sequential, path: '/apps/a/' }] as const) {
      expect(replica.write(command, permit)).toMatchObject({
        code: 'NO_NODE',
        path: (command as { path: string }).path,
      });
    }
    expect(replica.has('/apps')).toBe(false);
    replica.write(put('/apps'));
    for (const command of [put('/apps'), put('/apps/ab/x'), { ...sequential, path: '/apps/a' }] as const)
      expect(replica.write(command, permit)).toMatchObject({ code: 'NO_AUTH' });
    expect(replica.write(put('/apps/a/../b/x'), permit)).toMatchObject({ code: 'BAD_ARGUMENTS' });
    expect(replica.state.count('/')).toMatchObject({ count: 1 });
    expect(replica.write(put('/apps/a/x/y'), permit)).toMatchObject({ kind: 'created', path: '/apps/a/x/y' });
    expect(replica.state.get('/apps/a/x')).toMatchObject({ data: null, stat: { version: 0, numChildren: 1 } });
  });

  it('creates the parents of a sequential znode whose name is only its number', () => {
    const command = { kind: 'createWithParents', path: '/a/b/', data: null, mode: 'persistentSequential' } as const;
    expect(new Replica(level).write(command)).toMatchObject({ path: '/a/b/0000000000' });
  });

  it('keeps a required depth that the client has set higher', () => {
    const replica = new Replica(level);
    replica.write(put('/apps'));
    const command = { kind: 'put', path: '/apps/a/x', data: null, requiredDepth: 2 } as const;
    expect(replica.write(command, permit)).toMatchObject({ code: 'NO_NODE' });
  });

  it('rejects an invalid path as a plain create does', () => {
    for (const path of ['/a//b', '/a/', 'a/b', '/'.repeat(100)])
      expect(new Replica(level).write(put(path))).toMatchObject({ code: 'BAD_ARGUMENTS', path });
  });

  it('does not take the result of another transaction with the same write id for its own', () => {
    const replica = new Replica(level);
    const then = [{ kind: 'create', path: '/other', data: null, mode: 'persistent' }] as const;
    const first = replica.write({ kind: 'transaction', compares: [], then, else: [] }, undefined, {
      writeId: WRITE_ID,
    });
    expect(replica.write(put('/a'), undefined, { writeId: WRITE_ID })).toEqual(first);
  });

  it('gives a retry the first result, although the level has changed', () => {
    const replica = new Replica(level);
    const first = replica.write(put('/a/b'), undefined, { writeId: WRITE_ID });
    replica.level = 5 - level;
    expect(replica.write(put('/a/b'), undefined, { writeId: WRITE_ID })).toEqual(first);
    expect(first).toMatchObject({ kind: 'created', stat: { version: 0 } });
    expect(replica.state.get('/a/b')).toMatchObject({ stat: { version: 0 } });
  });
});

it('gives the same results and the same state below feature level 3 as at it', { tags: 'slow' }, async () => {
  const path = fc
    .array(fc.constantFrom('a', 'a', 'a', 'b', 'b', 'é'), { minLength: 1, maxLength: 4 })
    .map((names) => `/${names.join('/')}`);
  const data = fc.option(fc.uint8Array({ maxLength: 8 }));
  const requiredDepth = fc.constantFrom(0, 0, 1, 2);
  const create = fc
    .record({ path, data, requiredDepth, mode: fc.constantFrom(...CREATE_MODES), ifAbsent: fc.boolean() })
    .map((fields) => ({
      ...fields,
      kind: 'createWithParents' as const,
      ttlMs: fields.mode.startsWith('ttl') ? 5 : undefined,
      ifAbsent: fields.ifAbsent && !fields.mode.endsWith('Sequential'),
    }));
  const quota = fc.record({ countHard: fc.nat(6), bytesHard: fc.nat(30) });
  const command: fc.Arbitrary<Command> = fc.oneof(
    create,
    fc.record({ kind: fc.constant('put' as const), path: fc.oneof(path, path, fc.constant('/')), data, requiredDepth }),
    fc.record({ kind: fc.constant('setQuota' as const), path, quota }),
    fc.record({ kind: fc.constant('deleteRecursive' as const), path, expectedVersion: fc.constant(-1) }),
  );
  await fc.assert(
    fc.property(fc.array(command, { maxLength: 40, size: 'max' }), (commands) => {
      const [below, at] = [new Replica(2), new Replica(3)];
      for (const one of commands) {
        const [actual, expected] = [below, at].map((replica) => replica.write(one, undefined, { session: SESSION }));
        // The error of a sequential create may name the prefix or the whole path.
        const ignored = 'code' in expected! ? { path: undefined } : {};
        expect({ ...actual, ...ignored }).toEqual({ ...expected, ...ignored });
      }
      expect(below.state.digest).toBe(at.state.digest);
    }),
    { numRuns: 50 },
  );
});

it('asks for feature level 3 if the transaction would be too large', () => {
  for (const command of [put(`/${'a'.repeat(200)}${'/a'.repeat(63)}`), put('/a', 6_000)]) {
    const failure = new Replica(2).write(command);
    expect(failure).toMatchObject({ code: 'UNIMPLEMENTED', outcome: 'rejected' });
    expect((failure as Failure).message).toContain('feature level 3');
    expect(new Replica(3).write(command)).toMatchObject({ kind: 'created' });
  }
});

it('creates parents only for a path of at most 64 components', () => {
  const replica = new Replica(3);
  expect(replica.write(put('/a'.repeat(65)))).toMatchObject({ code: 'TOO_MANY_NODES' });
  expect(new Replica(2).write(put('/a'.repeat(65)))).toMatchObject({ code: 'UNIMPLEMENTED' });
  expect(replica.has('/a')).toBe(false);
  for (const depth of [64, 65]) expect(replica.write(put('/a'.repeat(depth)))).toMatchObject({ kind: 'created' });
});

it('counts only the missing parents towards the data size limit', () => {
  const replica = new Replica(3);
  const growth = (command: Command): number =>
    growthOf(decodeCommand(encodeCommand(command))!.command, replica.state).bytes;
  const create = (path: string): Command => ({ kind: 'create', path, data: null, mode: 'persistent' });
  replica.write(put('/a/bb', 10));
  expect(growth(put('/a/bb', 4))).toBe(-6);
  expect(growth({ kind: 'set', path: '/a/bb', data: new Uint8Array(15), expectedVersion: -1 })).toBe(5);
  const fallback = admitWrite(rulesOf(2, 10_000), encodeCommand(put('/a/bb', 4)), CLIENT) as Uint8Array;
  expect(growth(decodeCommand(fallback)!.command)).toBe(0);
  expect(growth(put('/a/c', 0))).toBe(growth(create('/a/c')));
  expect(growth(put('/a/bb/c/dd/e', 0))).toBe(2 * growth(create('/c')) + growth(create('/dd')));
  expect(growth(put('/c/dd', 0))).toBe(growth(create('/c')) + growth(create('/dd')));
});

describe('a put that a server has admitted before it knew the feature level', () => {
  const BEAT = { kind: 'put', path: '/a/b', data: null, ttlMs: 5 } as const;

  function admitted(command: Command) {
    const server = { level: 2, isCurrent: false, awaitsFirstLevel: false };
    const levelGate = new LevelGate({
      level: () => server.level,
      members: () => [],
      isCurrent: () => server.isCurrent,
      awaitsFirstLevel: () => server.awaitsFirstLevel,
    });
    const rules = { ...rulesOf(2, 10_000), levelGate };
    const client = { ...CLIENT, permit: permitFor('/a').permit };
    const admit = () => admitWrite(rules, encodeCommand(command, { writeId: WRITE_ID }), client);
    const operation = admit() as Uint8Array;
    const sendWhen = (facts: Partial<typeof server>) => {
      Object.assign(server, facts);
      return parentsToSend(rules, operation);
    };
    return { operation, admit, sendWhen };
  }

  it.each([BEAT, put('/a/b')])('waits, and is sent unchanged at a level that has it: %#', (command) => {
    const { operation, sendWhen } = admitted(command);
    expect(decodeCommand(operation)?.command.kind).toBe('put');
    expect(sendWhen({})).toEqual({ kind: 'refused', reason: 'overloaded' });
    expect(sendWhen({ level: 8 })).toBe(operation);
  });

  it("with a TTL waits for a new cluster's first level, and never reaches a leader below level 8", () => {
    const { admit, sendWhen } = admitted(BEAT);
    expect(sendWhen({ isCurrent: true, awaitsFirstLevel: true })).toMatchObject({ reason: 'overloaded' });
    expect(admit()).toBeInstanceOf(Uint8Array);
    for (const level of [2, 7]) {
      expect(sendWhen({ level, awaitsFirstLevel: false })).toEqual({ kind: 'refused', reason: 'levelTooLow' });
      expect(admit()).toMatchObject({ code: 'UNIMPLEMENTED' });
    }
  });

  it('without a TTL becomes the transaction that a current server admits, with the name of its caller', () => {
    const { admit, sendWhen } = admitted(put('/a/b'));
    const sent = sendWhen({ isCurrent: true, awaitsFirstLevel: true }) as Uint8Array;
    expect(decodeCommand(sent)?.command.kind).toBe('transaction');
    expect([...sent]).toEqual([...(admit() as Uint8Array)]);
  });
});

describe('a create with containers', () => {
  const PLAIN = { kind: 'create', path: '/a/b/', data: new Uint8Array(9_900), mode: 'persistentSequential' } as const;
  const ITEM = { ...PLAIN, kind: 'createWithParents', containers: true } as const;
  const tags = { writeId: WRITE_ID, ordered: true };

  /** Its log is at feature level 8, whatever level its server admits at. */
  function replicaAt(level: number): Replica {
    const replica = new Replica(8);
    const { limits } = replica.state.rules;
    replica.write({ kind: 'raiseLevel', level: 8, limits, history: { id: new Uint8Array(16) } });
    replica.level = level;
    return replica;
  }

  it.each([2, 7])('becomes a plain create at feature level %i, also if it was admitted earlier', (level) => {
    const [rules, request] = [rulesOf(level, 10_000), encodeCommand(ITEM, tags)];
    for (const sent of [admitWrite(rules, request, CLIENT), parentsToSend(rules, request)])
      expect([...(sent as Uint8Array)]).toEqual([...encodeCommand(PLAIN, tags)]);
  });

  it.each([7, 8])('gives a retry the result of its attempt at feature level %i', (level) => {
    for (const hasParent of [false, true]) {
      const replica = replicaAt(level);
      if (hasParent) replica.write(put('/a/b'));
      const first = replica.write(ITEM, undefined, tags);
      expect(first).toMatchObject(hasParent || level === 8 ? { path: '/a/b/0000000000' } : { code: 'NO_NODE' });
      replica.level = 15 - level;
      expect(replica.write(ITEM, undefined, tags)).toEqual(first);
      expect(replica.has('/a/b/0000000001')).toBe(false);
    }
  });

  it("creates implicit containers, and only within the caller's grant", () => {
    const [replica, { permit }] = [replicaAt(8), permitFor('/a/b')];
    expect(replica.write(ITEM, permit)).toMatchObject({ code: 'NO_NODE' });
    replica.write(put('/a'));
    expect(replica.write(ITEM, permit)).toMatchObject({ kind: 'created' });
    const paths = ['/a', '/a/b', '/a/b/0000000000'];
    expect(paths.map((path) => replica.state.isImplicitContainer(path))).toEqual([false, true, false]);
  });
});
