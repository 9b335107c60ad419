import { SnapshotDamagedError, StateMachineFault, ZnodeStateMachine } from '@zkl/state-machine';
import {
  encodeCommand,
  encodeResult,
  decodeResult,
  isValidPath,
  LEVEL_OF_ZOOKEEPER,
  type Command,
  type Result,
} from '@zkl/wire';
import { LEVEL_OF_KEPT_QUOTAS, withQuotaMark } from '@zkl/wire/internal';
import * as fc from 'fast-check';
import { isDeepStrictEqual } from 'node:util';
import { endOfWrite } from '../../../packages/state-machine/src/committed-block.ts';
import { WordHasher } from '../../../packages/state-machine/src/store/hash.ts';
import { HEADER_BYTES } from '../../../packages/state-machine/src/snapshot/snapshot-format.ts';
import { blockOf } from '../../../packages/state-machine/src/testing/block-feeder.ts';
import { acl, command, guard, guardedCommand, ruleCommand } from '../../../packages/wire/src/testing/arbitraries.ts';
import { joinOperations } from '../../../packages/consensus/src/node/block-payload-codec.ts';
import { codeOf, must, type FuzzTarget } from '../engine/target.ts';

const LIMITS = {
  sessionsMax: 100,
  clientsMax: 100,
  quotasMax: 10,
  recursiveNodesMax: 100,
  transactionBytesMax: 65_536,
};
const SESSION = { epoch: 1, counter: 1 };
const PATHS = ['/a', '/a/b', '/a/b/c', '/__proto__', '/constructor', '/a/__proto__/x', '/toString', '/zkl/register'];

/** Rewrites generated commands to use a few common paths and any version, so that many succeed. */
const useful = (commands: fc.Arbitrary<Command>): fc.Arbitrary<unknown> =>
  commands.chain((one) =>
    fc
      .constantFrom(...PATHS)
      .map((path) =>
        'path' in one ? { ...one, path, ...('expectedVersion' in one ? { expectedVersion: -1 } : {}) } : one,
      ),
  );

const named = fc.tuple(useful(command), fc.boolean()).map(([one, isNamed]) =>
  encodeCommand(one as never, {
    session: SESSION,
    ...(isNamed ? { writeId: { clientId: '__proto__', requestId: 1, answeredThrough: 0 } } : {}),
  }),
);

const protectRoot = acl.map((own): Command => ({ kind: 'setAcl', path: '/', acl: own, expectedVersion: -1 }));

const ofZooKeeper = fc.oneof(
  { weight: 1, arbitrary: fc.constant(encodeCommand({ kind: 'sessionAttach' }, { session: SESSION })) },
  {
    weight: 6,
    arbitrary: fc
      .tuple(fc.oneof(useful(guardedCommand), protectRoot), guard)
      .map(([one, { authIds }]) =>
        encodeCommand(one as never, { session: SESSION, guard: { attachment: 0, authIds } }),
      ),
  },
);

/** Generates valid commands that raise the feature level or change the cluster's limits. */
const rules = fc
  .tuple(ruleCommand, fc.integer({ min: 1, max: 100 }), fc.integer({ min: 1, max: 400 }))
  .map(([one, sessionsMax, valueBytesMax]) => {
    const limits = { sessionsMax, valueBytesMax };
    if (one.kind === 'raiseLevel') return encodeCommand({ ...one, level: 1, limits });
    return encodeCommand(one.kind === 'setLimits' ? { kind: 'setLimits', ...limits } : one);
  });

const raiseTo = (level: number): Uint8Array =>
  encodeCommand({
    kind: 'raiseLevel',
    level,
    limits: { valueBytesMax: 400, sessionsMax: 100 },
    history: { id: new Uint8Array(16) },
  });

/** Gives the marked writes a quota to keep, and the puts a TTL znode to renew. */
const WITH_QUOTA = [
  raiseTo(LEVEL_OF_KEPT_QUOTAS),
  encodeCommand({ kind: 'put', path: '/a/b', data: null }),
  encodeCommand({ kind: 'setQuota', path: '/a/b', quota: { countHard: 5 } }),
  encodeCommand({ kind: 'put', path: '/a/b/c', data: null, ttlMs: 1 }),
];
const marked = fc.oneof(named, ofZooKeeper).map((one) => withQuotaMark(one));

const writes = fc
  .oneof(
    fc.array(fc.oneof({ weight: 4, arbitrary: named }, { weight: 1, arbitrary: rules }), {
      minLength: 1,
      maxLength: 8,
    }),
    fc
      .array(fc.oneof(named, ofZooKeeper), { minLength: 1, maxLength: 8 })
      .map((list) => [raiseTo(LEVEL_OF_ZOOKEEPER), ...list]),
    fc.array(marked, { minLength: 1, maxLength: 8 }).map((list) => [...WITH_QUOTA, ...list]),
  )
  .map((list) => {
    const open = encodeCommand({ kind: 'sessionOpen', timeoutMs: 1_000, secretHash: new Uint8Array(32) });
    const all = [open, ...list];
    return joinOperations(
      all,
      all.reduce((sum, one) => sum + one.length, 0),
    );
  });

function countOf(payload: Uint8Array): number {
  let count = 0;
  for (let at = 0; at + 4 <= payload.length && count < 50; count += 1) at += 4 + Buffer.from(payload).readUInt32LE(at);
  return Math.max(1, count);
}

async function* chunksOf(bytes: Uint8Array): AsyncGenerator<Uint8Array> {
  for (let at = 0; at < bytes.length; at += 4_096) yield await Promise.resolve(bytes.subarray(at, at + 4_096));
}

function snapshotOf(machine: ZnodeStateMachine): Uint8Array {
  return new Uint8Array(Buffer.concat(Array.from(machine.snapshot(), (chunk) => chunk.slice())));
}

/** Checks that the state survives a snapshot round trip, and that all its names are valid. */
async function checkState(machine: ZnodeStateMachine): Promise<void> {
  const twin = new ZnodeStateMachine({ limits: LIMITS });
  await twin.restore(chunksOf(snapshotOf(machine)));
  must(twin.digest === machine.digest, 'a restored state has another digest');
  must(twin.znodeCount === machine.znodeCount, 'a restored state has other nodes');
  for (const path of ['/', ...PATHS]) {
    const listed = machine.children(path, { withStat: true, withData: true });
    if (!('children' in listed)) continue;
    for (const { name } of listed.children) must(isValidPath(`/${name}`), `a child is named ${JSON.stringify(name)}`);
    must(isDeepStrictEqual(twin.get(path), machine.get(path)), 'a restored node differs');
    must(isDeepStrictEqual(twin.aclOf(path), machine.aclOf(path)), 'a restored ACL differs');
  }
}

/**
 * Applies a block. Returns undefined if it raises the feature level beyond this release, which is
 * fatal.
 */
function resultsOf(machine: ZnodeStateMachine, block: ReturnType<typeof blockOf>): readonly Result[] | undefined {
  try {
    return machine.apply(block);
  } catch (error) {
    if (error instanceof StateMachineFault && error.message.startsWith('the log raises the feature level to'))
      return undefined;
    throw error;
  }
}

const apply: FuzzTarget = {
  name: 'state-apply',
  covers: [
    'writes/write-applier',
    'writes/transaction-applier',
    'writes/session-applier',
    'writes/work-estimator',
    'writes/cluster-rules',
    'exactly-once/exactly-once',
  ].map((file) => `packages/state-machine/src/${file}.ts`),
  valid: writes,
  inputBytesMax: 8_192,
  runs: 300,
  run: async (input) => {
    const machine = new ZnodeStateMachine({ limits: LIMITS });
    const block = { ...blockOf([]), count: countOf(input), payload: input };
    const results = resultsOf(machine, block);
    if (results === undefined) return 'a later level';
    must(results.length === block.count, 'not one result for each write');
    for (const result of results)
      must(isDeepStrictEqual(decodeResult(encodeResult(result)), result), 'a result that cannot be told');
    for (let at = 0, end: number; (end = endOfWrite(input, at)) >= 0; at = end) {
      const work = machine.workOf(input.subarray(at + 4, end), 5);
      must(Number.isInteger(work) && work >= 1 && work <= 5, 'an estimate is out of range');
    }
    const again = new ZnodeStateMachine({ limits: LIMITS, lookaheadZnodesMin: 1 });
    must(isDeepStrictEqual(again.apply(block), results) && again.digest === machine.digest, 'two servers disagree');
    const quiet = new ZnodeStateMachine({ limits: LIMITS });
    must(quiet.apply(block, false).length === 0 && quiet.digest === machine.digest, 'the results change the state');
    await checkState(machine);
    return results
      .map((result) => (result.kind === 'error' ? result.code : result.kind))
      .slice(-2)
      .join();
  },
};

/** Generates snapshots of states that were built from random writes. */
const snapshot = writes.map((payload) => {
  const machine = new ZnodeStateMachine({ limits: LIMITS });
  machine.apply({ ...blockOf([]), count: countOf(payload), payload });
  return snapshotOf(machine);
});

/**
 * The offset of the slot count in a snapshot. It is the first of the four counts that end the
 * header.
 */
const HEADER_SLOTS_AT = 8 + HEADER_BYTES - 4 * 4;

/**
 * Wraps the input in one chunk with a valid checksum. It keeps the slot count small, because a real
 * snapshot comes from the leader, whose count is trusted.
 */
function sealSnapshot(input: Uint8Array): Uint8Array {
  const body = input.length > 8 ? input.length - 8 : 0;
  const words = new Int32Array(((body + 3) >> 2) + 2);
  const frame = new Uint8Array(words.buffer);
  frame.set(input.subarray(0, body + 8));
  const view = new DataView(words.buffer);
  if (body > HEADER_SLOTS_AT) view.setUint32(HEADER_SLOTS_AT, view.getUint32(HEADER_SLOTS_AT, true) % 4_096, true);
  view.setUint32(0, body, true);
  const hasher = new WordHasher();
  hasher.hash(words, 2, (body + 3) >> 2, body, 0, 0);
  view.setInt32(4, hasher.a, true);
  return frame.slice(0, body + 8);
}

const restore: FuzzTarget = {
  name: 'state-snapshot',
  covers: ['snapshot-reader', 'frame-reader', 'node-restorer'].map(
    (file) => `packages/state-machine/src/snapshot/${file}.ts`,
  ),
  valid: snapshot,
  seal: sealSnapshot,
  runs: 300,
  run: async (input) => {
    const machine = new ZnodeStateMachine({ limits: LIMITS });
    const before = machine.digest;
    try {
      await machine.restore(chunksOf(input));
    } catch (error) {
      must(machine.digest === before, 'half a snapshot was taken in');
      return error instanceof SnapshotDamagedError
        ? error.message.replace(/\d+/g, 'n')
        : codeOf(error, SnapshotDamagedError);
    }
    await checkState(machine);
    return 'restored';
  },
};

/** The fuzz targets for applying writes and restoring snapshots. */
export const stateMachineTargets: readonly FuzzTarget[] = [apply, restore];
