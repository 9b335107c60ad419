// Tests the authorization of every method, over every protocol, for all kinds of grants.
import { Readable } from 'node:stream';
import type { DescMethod, DescService } from '@bufbuild/protobuf';
import { createClient, type Transport } from '@connectrpc/connect';
import * as protocol from '@zkl/protocol';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { METHOD_NEEDS } from '../../packages/server/src/security/auth/required-rights.ts';
import { detailOf } from '../server/clients.ts';
import { pathOf } from '../server/raw-client.ts';
import { openSession } from '../server/stream-client.ts';
import { Cleanup } from '../support/cleanup.ts';
import { codeOf, startGuarded, STREAM_WAYS, tokenOf, WAYS, type Guarded, type Way } from './support.ts';

const { grpcHealthV1, grpcReflectionV1, grpcReflectionV1alpha, AuthService, SessionService, ZnodeService } = protocol;
const METHODS = [protocol, grpcHealthV1, grpcReflectionV1, grpcReflectionV1alpha]
  .flatMap((exported) => Object.values(exported) as { kind?: string }[])
  .flatMap((one) => (one.kind === 'service' ? (one as DescService).methods : []));

const GRANTED = 'ops app other reader writer monitor';
const NOT_WRONG = `${GRANTED} idle anyone`;
const ALL = `${NOT_WRONG} wrong`;
const READERS = 'ops app reader';
const WRITERS = 'ops app writer';
const at = { path: '/top/app/n' };

/** A request for each method, and who may send it. It is independent of the server's own table. */
const CASES: Readonly<Record<string, readonly [request: object, allowed: string]>> = {
  Create: [at, WRITERS],
  Put: [at, WRITERS],
  Set: [at, WRITERS],
  Delete: [at, WRITERS],
  DeleteRecursive: [at, WRITERS],
  Transact: [{ otherwise: [{ kind: { case: 'set', value: at } }] }, WRITERS],
  SetQuota: [at, 'ops'],
  Get: [at, READERS],
  Exists: [at, READERS],
  ListChildren: [at, READERS],
  Count: [at, READERS],
  GetQuota: [at, READERS],
  GetHistory: [at, READERS],
  MultiRead: [{ reads: [{ kind: { case: 'get', value: at } }] }, READERS],
  Watch: [{ ...at, scope: protocol.WatchScope.NODE }, READERS],
  Read: [{}, 'ops reader'],
  Write: [{}, 'ops writer'],
  Guess: [{}, 'ops'],
  Open: [{ secretHash: new Uint8Array(32), timeoutMs: 120_000 }, 'ops app other writer'],
  KeepAlive: [{}, NOT_WRONG],
  Close: [{}, NOT_WRONG],
  ReportWaits: [{}, GRANTED],
  Acquire: [{ path: '/top/app/lock', id: 'x'.repeat(22), ttlMs: 120_000 }, 'ops app'],
  Renew: [{}, GRANTED],
  Release: [{}, NOT_WRONG],
  Attach: [{ hello: { layout: 1 } }, GRANTED],
  Exchange: [{ hello: { layout: 1 } }, GRANTED],
  ListMembers: [{}, GRANTED],
  GetLimits: [{}, GRANTED],
  ServerReflectionInfo: [{}, GRANTED],
  Status: [{}, 'ops monitor'],
  GetLevel: [{}, 'ops monitor'],
  PlanLevel: [{ plan: protocol.LevelPlan.WAIT }, 'ops'],
  SetLimits: [{ sessionsMax: 100_000n }, 'ops'],
  RemoveMembers: [{}, 'ops'],
  TransferLeadership: [{ serverId: 1 }, 'ops'],
  Overview: [{}, 'ops monitor'],
  ListSessions: [{}, 'ops monitor'],
  ListClients: [{}, 'ops monitor'],
  CheckData: [{}, 'ops monitor'],
  ListLocks: [at, READERS],
  ListJobs: [at, GRANTED],
  DescribeZnode: [at, READERS],
  ListAttributes: [at, READERS],
  ListChanges: [at, READERS],
  EndSession: [{ sessionId: 1n }, 'ops'],
  Backup: [{ cancel: true }, 'ops'],
  ReadLog: [{}, 'ops'],
  WhoAmI: [{}, ALL],
  Health: [{}, ALL],
};

/** The result codes that show that a call passed authorization. */
const SERVED = ['OK', 'NO_NODE', 'NODE_EXISTS', 'BAD_ARGUMENTS'];

const cleanup = new Cleanup();
let guarded: Guarded;
beforeAll(async () => void (guarded = await startGuarded(cleanup)));
afterAll(() => cleanup[Symbol.asyncDispose]());

type Answer = Partial<Pick<protocol.AttachResponse, 'goodbye'> & Pick<protocol.MultiReadResponse, 'results'>>;

/** Returns the error code of a call, or of a refusal in its first response. */
async function outcomeOf(transport: Transport, method: DescMethod, request: object): Promise<string> {
  type Call = (input: unknown, options: object) => Promise<Answer> | AsyncIterable<Answer>;
  const call = (createClient(method.parent, transport) as Record<string, Call>)[method.localName]!;
  const abort = new AbortController();
  const made = call(method.methodKind === 'bidi_streaming' ? Readable.from([request]) : request, {
    signal: abort.signal,
  });
  const first =
    made instanceof Promise
      ? made
      : made[Symbol.asyncIterator]()
          .next()
          .then(({ value }) => value as Answer);
  const code = await codeOf(first);
  abort.abort();
  if (code !== 'OK') return code;
  const { goodbye, results } = await first;
  const part = results?.[0]?.kind;
  return goodbye?.code ?? (part?.case === 'failure' ? part.value.code : 'OK');
}

function carries(way: Way, method: DescMethod): boolean {
  if (method === AuthService.method.authenticate) return false;
  if (way === 'frames') return method.methodKind === 'unary' || method.parent.typeName.startsWith('zkl.');
  return method.methodKind !== 'bidi_streaming' || STREAM_WAYS.includes(way);
}

it('the table of required grants lists exactly the methods of the protocol', () => {
  expect([...METHOD_NEEDS.keys()].sort()).toEqual([...METHODS.map(pathOf), '/metrics'].sort());
});

describe.each(WAYS)('authorization over %s', (way) => {
  it('each method serves the callers that have its grant, and refuses all others', { tags: 'slow' }, async () => {
    const callers = ALL.split(' ').map((name) => ({ name, transport: guarded.as(name, way) }));
    for (const method of METHODS.filter((one) => carries(way, one))) {
      const [request, allowed] = CASES[method.parent.name] ?? CASES[method.name]!;
      await Promise.all(
        callers.map(async ({ name, transport }) => {
          const refusal = name === 'wrong' ? 'CREDENTIALS_REFUSED' : 'NO_AUTH';
          const expected = allowed.split(' ').includes(name) ? SERVED : [refusal];
          expect(expected, `${pathOf(method)} by ${name}`).toContain(await outcomeOf(transport, method, request));
        }),
      );
    }
  });

  it('a forbidden znode gives the same error whether or not it exists', async () => {
    const znodes = createClient(ZnodeService, guarded.as('other', way));
    for (const call of [znodes.get, znodes.exists, znodes.create, znodes.delete]) {
      const there = await detailOf(call({ path: '/top/app/a' }));
      expect(there).toMatchObject({
        code: 'NO_AUTH',
        path: '/top/app/a',
        zxid: 0n,
        outcome: protocol.Outcome.REJECTED,
      });
      expect(await detailOf(call({ path: '/top/app/none' }))).toEqual({ ...there, path: '/top/app/none' });
    }
  });

  it('a watch is refused if only part of its scope is granted, even from a past zxid', async () => {
    for (const scope of [protocol.WatchScope.CHILDREN, protocol.WatchScope.SUBTREE]) {
      const request = { path: '/top', scope, fromZxid: 0n };
      expect(await outcomeOf(guarded.as('app', way), protocol.WatchService.method.watch, request)).toBe('NO_AUTH');
    }
  });

  it('the secret of a session suffices to close it, and closing an ended session writes nothing to the log', async () => {
    const { ref: session } = await openSession(createClient(SessionService, guarded.as('app', way)), 60_000);
    const sessions = createClient(SessionService, guarded.as('idle', way));
    expect(await codeOf(sessions.keepAlive({ session: { ...session, secret: new Uint8Array(16) } }))).toBe(
      'AUTH_FAILED',
    );
    expect(await codeOf(sessions.keepAlive({ session }))).toBe('NO_AUTH');
    await sessions.close({ session });
    const again = sessions.close({ session, writeId: { clientId: 'x'.repeat(22), requestId: 1n } });
    expect(await detailOf(again)).toMatchObject({ code: 'SESSION_EXPIRED', zxid: 0n });
  });

  it('Authenticate sets the caller of a whole connection only on a direct connection', async () => {
    const auth = createClient(AuthService, guarded.as('anyone', way));
    const outcome = [await codeOf(auth.authenticate({ token: tokenOf('ops') })), (await auth.whoAmI({})).caller];
    expect(outcome).toEqual(way === 'frames' ? ['OK', 'ops'] : ['UNIMPLEMENTED', 'anyone']);
  });
});

it('each caller on a shared HTTP/2 connection has its own rights', async () => {
  const znodes = createClient(ZnodeService, guarded.as('anyone'));
  const get = (authorization?: string) =>
    codeOf(znodes.get({ path: '/top' }, { headers: authorization === undefined ? {} : { authorization } }));
  expect(await get(`bearer ${tokenOf('ops')}`)).toBe('OK');
  expect(await get(`Bearer ${tokenOf('app')}`)).toBe('NO_AUTH');
  expect(await get()).toBe('NO_AUTH');
  expect(await get(`Basic ${tokenOf('ops')}`)).toBe('CREDENTIALS_REFUSED');
});

it('/metrics requires `observe`, and the audit log ignores forwarded-for headers', async () => {
  const statuses = [];
  for (const name of ['monitor', 'app', 'wrong']) {
    const headers = {
      authorization: `Bearer ${tokenOf(name)}`,
      'x-forwarded-for': '192.0.2.1',
      forwarded: 'for=192.0.2.1',
    };
    statuses.push((await fetch(`${guarded.baseUrl}/metrics`, { headers })).status);
  }
  expect(statuses).toEqual([200, 403, 401]);
  expect(guarded.events('audit')).toContainEqual(
    expect.objectContaining({ caller: 'app', method: 'metrics', from: '127.0.0.1' }),
  );
  expect(JSON.stringify(guarded.log)).not.toMatch(/192\.0\.2\.1|secret-of/);
  expect(await guarded.metrics()).toMatch(/zkl_auth_refused_total\{caller="app",code="NO_AUTH".*\} [1-9]/);
});

it('the server answers a CORS preflight without credentials, and refuses cross-site GET requests', async () => {
  const url = `${guarded.baseUrl}/zkl.v1.AuthService/WhoAmI?encoding=json&message=%7B%7D`;
  const headers = { origin: 'http://localhost:3000', 'access-control-request-headers': 'authorization' };
  const preflight = await fetch(url, { method: 'OPTIONS', headers });
  expect(preflight.headers.get('access-control-allow-headers')).toContain('authorization');
  const answers = await Promise.all(
    ['none', 'same-origin', 'same-site', 'cross-site'].map((site) =>
      fetch(url, { headers: { 'sec-fetch-site': site } }),
    ),
  );
  expect(answers.map(({ status }) => status)).toEqual([200, 200, 403, 403]);
  expect(answers[0]?.headers.get('cache-control')).toBe('no-store');
});
