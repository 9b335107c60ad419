// Tests the authorization of every command, query and watch on a stream, over every protocol.
import { createClient } from '@connectrpc/connect';
import { sample } from '@zkl/dev-tools/sample';
import { Relation, ZnodeService } from '@zkl/protocol';
import type { Command, Compare, Query, Reply, TransactionCommand, TransactionOperation } from '@zkl/wire';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { StreamClient } from '../server/stream-client.ts';
import { Cleanup } from '../support/cleanup.ts';
import { codeOf, exchange, startGuarded, STREAM_WAYS, WAYS, type Guarded, type Operation } from './support.ts';

type Case = readonly [Operation, allowed: string];

const READERS = 'ops app reader';
const WRITERS = 'ops app writer';
const BOTH = 'ops app';
const CALLERS = ['ops', 'app', 'other', 'reader', 'writer', 'monitor'];
const path = '/top/app/n';
const node = { path, data: null, expectedVersion: -1, mode: 'persistent' } as const;
const zxid = { epoch: 1, counter: 1 };
const page = { pageSize: 0, startAfter: '', withStat: true, withData: true };

const read = (query: Query): Operation => ({ kind: 'read', query });
const transaction = (parts: Partial<TransactionCommand>): Operation => ({
  command: { kind: 'transaction', compares: [], then: [], else: [], ...parts },
});

const CHANGES: (readonly [Command & TransactionOperation, string])[] = [
  ...(['create', 'set', 'delete', 'deleteRecursive'] as const).map((kind) => [{ ...node, kind }, WRITERS] as const),
  [{ ...node, kind: 'create', ifAbsent: true }, BOTH],
  [{ ...node, kind: 'create', mode: 'persistentSequential', path: '/top/app/' }, WRITERS],
  [{ ...node, kind: 'create', mode: 'persistentSequential', path: '/top/app' }, 'ops writer'],
  [{ ...node, kind: 'create', mode: 'persistentSequential', path: '/top' }, 'ops writer'],
  [{ ...node, kind: 'deleteRecursive', path: '/top', expectedVersion: 99 }, 'ops writer'],
  [{ ...node, kind: 'set', path: '/top/apple' }, 'ops other writer'],
];
const STEPS = [
  ...CHANGES,
  ...(['check', 'checkAbsent', 'get', 'exists'] as const).map((kind) => [{ ...node, kind }, BOTH] as const),
];
const OPERANDS = { version: 0, cversion: 0, czxid: zxid, mzxid: zxid, value: null, exists: true };
const FAILING: Compare = { path, operator: '=', target: 'version', operand: 99 };

const CASES: readonly Case[] = [
  ...CHANGES.map(([command, allowed]): Case => [{ command }, allowed]),
  ...(['put', 'createWithParents'] as const).flatMap((kind): Case[] => [
    [{ command: { ...node, kind } }, WRITERS],
    [{ command: { ...node, kind, path: '/top' } }, 'ops writer'],
  ]),
  [{ command: { ...node, kind: 'createWithParents', ifAbsent: true } }, BOTH],
  [{ command: { ...node, kind: 'createWithParents', containers: true, ifAbsent: true } }, BOTH],
  [{ command: { ...node, kind: 'createWithParents', mode: 'persistentSequential', path: '/top/app' } }, 'ops writer'],
  ...STEPS.flatMap(([step, allowed]): Case[] => [
    [transaction({ then: [step] }), allowed],
    [transaction({ else: [step] }), allowed],
  ]),
  [
    transaction({
      compares: [FAILING],
      then: [
        { ...node, kind: 'set' },
        { kind: 'get', path: '/top' },
      ],
    }),
    'ops',
  ],
  [transaction({ compares: [FAILING, { ...FAILING, path: '/top' }] }), 'ops'],
  [transaction({}), 'ops app other writer'],
  ...Object.entries(OPERANDS).map(([target, operand]): Case => [
    transaction({ compares: [{ ...FAILING, target, operand } as Compare] }),
    BOTH,
  ]),
  [{ command: { kind: 'setQuota', path, quota: null } }, 'ops'],
  [{ command: { kind: 'registerWrite', value: new Uint8Array(1) } }, 'ops writer'],
  [{ command: { kind: 'registerGuess', value: new Uint8Array(1) } }, 'ops'],
  [{ command: { kind: 'sessionOpen', timeoutMs: 120_000, secretHash: new Uint8Array(32) } }, 'ops app other writer'],
  ...(['get', 'exists', 'count', 'quota', 'children'] as const).flatMap((kind): Case[] => [
    [read({ ...page, kind, path }), READERS],
    [read({ kind: 'multi', reads: [{ ...page, kind, path }] }), READERS],
    [read({ ...page, kind, path: '/top' }), kind === 'exists' ? 'ops app other reader' : 'ops reader'],
  ]),
  [read({ kind: 'register' }), 'ops reader'],
  ...(['node', 'children', 'subtree'] as const).flatMap((scope, at): Case[] => [
    [{ kind: 'watch', watch: { id: at + 1, path, scope, withPreviousData: true } }, READERS],
    [{ kind: 'watch', watch: { id: at + 11, path: '/top', scope, from: zxid } }, 'ops reader'],
  ]),
];

function expectVerdicts(name: string, replies: readonly Reply[]): void {
  expect(replies).toHaveLength(CASES.length);
  for (const [at, [operation, allowed]] of CASES.entries()) {
    const whole = replies[at]!;
    const reply = whole.kind === 'multi' ? whole.answers[0]! : whole;
    const refusal = reply.kind === 'refused' && reply.code !== 'NO_NODE' ? reply.code : undefined;
    expect(refusal, `${name}: ${JSON.stringify(operation)}`).toBe(
      allowed.split(' ').includes(name) ? undefined : 'NO_AUTH',
    );
  }
}

const cleanup = new Cleanup();
let guarded: Guarded;
beforeAll(async () => void (guarded = await startGuarded(cleanup)));
afterAll(() => cleanup[Symbol.asyncDispose]());

it.each(STREAM_WAYS.slice(0, sample(1, Infinity)))(
  'each operation on a stream is authorized separately, over %s',
  async (way) => {
    for (const name of CALLERS) {
      const stream = await StreamClient.open(guarded.as(name, way));
      for (const [one] of CASES) {
        if ('command' in one) stream.write(one);
        else stream.operate(one);
      }
      expectVerdicts(name, await stream.nextReplies(CASES.length));
      stream.end();
    }
  },
);

describe.each(WAYS.slice(0, sample(1, Infinity)))('authorization over %s', (way) => {
  it('each operation of an Exchange call is authorized separately', async () => {
    for (const name of CALLERS)
      expectVerdicts(
        name,
        await exchange(
          guarded.as(name, way),
          CASES.map(([one]) => one),
        ),
      );
  });

  it('a transaction with one forbidden operation in either branch applies nothing', async () => {
    const znodes = createClient(ZnodeService, guarded.as('app', way));
    const allowed = { kind: { case: 'create', value: { path: '/top/app/never' } } } as const;
    const kinds = ['create', 'set', 'delete', 'deleteRecursive', 'check', 'checkAbsent', 'get', 'exists'] as const;
    const calls = kinds.flatMap((kind) => {
      const step = { kind: { case: kind, value: { path: '/top/apple' } } };
      return [znodes.transact({ then: [allowed, step] }), znodes.transact({ then: [allowed], otherwise: [step] })];
    });
    const comparison = { path: '/top/apple', relation: Relation.EQUAL, operand: { case: 'value', value: {} } } as const;
    calls.push(znodes.transact({ comparisons: [comparison], then: [allowed] }));
    expect(new Set(await Promise.all(calls.map(codeOf)))).toEqual(new Set(['NO_AUTH']));
    expect(await codeOf(znodes.get({ path: '/top/app/never' }))).toBe('NO_NODE');
  });

  it('a client id that is short enough to guess is rejected', async () => {
    const transport = guarded.as('app', way);
    const clientId = 'é'.repeat(21);
    expect(
      await codeOf(createClient(ZnodeService, transport).set({ path, writeId: { clientId, requestId: 1n } })),
    ).toBe('BAD_ARGUMENTS');
    const tags = { writeId: { clientId, requestId: 1, answeredThrough: 0 } };
    expect(await exchange(transport, [{ command: { ...node, kind: 'set' }, tags }])).toMatchObject([
      { kind: 'refused', code: 'BAD_ARGUMENTS' },
    ]);
  });
});

it('no caller may send the commands that only servers propose', async () => {
  const history = { id: new Uint8Array(16), parent: undefined };
  const commands: Command[] = [
    { kind: 'reap', nodes: [] },
    { kind: 'sessionsExpire', sessions: [] },
    { kind: 'nameHistory', ...history },
    { kind: 'raiseLevel', level: 1, limits: { valueBytesMax: 1, sessionsMax: 1 }, history },
  ];
  const replies = await exchange(
    guarded.as('ops'),
    commands.map((command) => ({ command })),
  );
  expect(replies.map(({ kind }) => kind)).toEqual(commands.map(() => 'refused'));
});

it('malformed paths such as /a/../b cannot escape a grant', async () => {
  const paths = [
    '/top/app/../apple',
    '/top/app/..',
    '/top/app/',
    '/top/',
    '/top//apple',
    'top/app',
    '',
    '\ufeff/top/apple',
    '/top/app\0le',
  ];
  const operations = paths.flatMap((odd): Operation[] => [
    read({ kind: 'exists', path: odd }),
    { command: { ...node, kind: 'set', path: odd } },
  ]);
  const replies = await exchange(guarded.as('app'), operations);
  expect(new Set(replies.map((reply) => 'code' in reply && reply.code))).toEqual(new Set(['BAD_ARGUMENTS', 'NO_AUTH']));
});
