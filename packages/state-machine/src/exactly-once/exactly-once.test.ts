import { describe, expect, it } from 'vitest';
import { nameHash, type Result, type TransactionOperation, type WriteId } from '@zkl/wire';
import { DEFAULT_LIMITS, type StateLimits } from '../limits.ts';
import { bytesOf, Feeder } from '../testing/block-feeder.ts';

function feederWith(limits: Partial<StateLimits> = {}): Feeder {
  return new Feeder({ limits: { ...DEFAULT_LIMITS, ...limits } });
}

function id(clientId: string, requestId: number, answeredThrough = 0) {
  return { clientId, requestId, answeredThrough };
}

function version(feeder: Feeder, path: string): number | undefined {
  const answer = feeder.machine.exists(path);
  return answer.kind === 'exists' ? answer.stat?.version : undefined;
}

function codeOf(result: Result): string {
  return result.kind === 'error' ? result.code : result.kind;
}

describe('exactly-once writes', () => {
  it('a retried write is not applied again, and returns its original result and zxid', () => {
    const feeder = feederWith();
    const first = feeder.create('/a', 'x', id('c', 1));
    const set = feeder.set('/a', 'y', -1, id('c', 2));
    const digestOf = (): number | undefined => version(feeder, '/a');
    expect(feeder.set('/a', 'y', -1, id('c', 2))).toEqual(set);
    expect(feeder.create('/a', 'x', id('c', 1))).toEqual(first);
    expect(digestOf()).toBe(1);
    expect(feeder.machine.appliedZxid).toEqual({ epoch: 1, counter: 4 });
  });

  it('a retry returns the original result after a change of leader and epoch', () => {
    const feeder = feederWith();
    const first = feeder.writeRegister('v', id('c', 1));
    const guess = feeder.guessRegister('v', id('c', 2));
    feeder.epoch = 9;
    feeder.counter = 0;
    feeder.leader = 3;
    expect(feeder.writeRegister('v', id('c', 1))).toEqual(first);
    expect(feeder.guessRegister('v', id('c', 2))).toEqual(guess);
    expect(feeder.machine.register()).toMatchObject({ version: 1, guesses: 1, hits: 1 });
  });

  it('a retry of a failed write returns the original error, even if it would now succeed', () => {
    const feeder = feederWith();
    feeder.create('/a');
    const first = feeder.set('/a', 'x', 5, id('c', 1));
    expect(first).toMatchObject({ code: 'BAD_VERSION' });
    for (let i = 0; i < 5; i++) feeder.set('/a', 'y');
    expect(version(feeder, '/a')).toBe(5);
    expect(feeder.set('/a', 'x', 5, id('c', 1))).toEqual(first);
    expect(version(feeder, '/a')).toBe(5);
  });

  it('a retry in the same block as the original is not applied again', () => {
    const feeder = feederWith();
    const command = { kind: 'create', path: '/n-', data: null, mode: 'persistentSequential' } as const;
    const results = feeder.applyAll([
      { command, writeId: id('c', 1) },
      { command, writeId: id('c', 1) },
      { command, writeId: id('d', 1) },
    ]);
    expect(results[1]).toEqual(results[0]);
    expect(results[2]).toMatchObject({ path: '/n-0000000001' });
  });

  it('retries return their original results when request ids arrive out of order', () => {
    const feeder = feederWith();
    const order = [5, 1, 9, 3, 7, 2, 8];
    const first = order.map((request) => feeder.createSequential('/n', null, id('c', request)));
    expect(order.map((request) => feeder.createSequential('/n', null, id('c', request)))).toEqual(first);
    // The client acknowledges requests up to 6, so only the replies to 7, 8 and 9 stay stored.
    expect(codeOf(feeder.createSequential('/n', null, id('c', 6, 6)))).toBe('STALE_REQUEST');
    expect(feeder.createSequential('/n', null, id('c', 7, 6))).toEqual(first[4]);
    expect(feeder.createSequential('/n', null, id('c', 9, 6))).toEqual(first[2]);
    expect(codeOf(feeder.createSequential('/n', null, id('c', 5, 6)))).toBe('STALE_REQUEST');
  });

  it('client ids are compared byte for byte, and names like __proto__ are not special', () => {
    const feeder = feederWith();
    feeder.create('/r');
    for (const client of ['c', 'C', 'c ', '__proto__', 'constructor', 'é', '😀'.repeat(64)]) {
      expect(feeder.set('/r', 'x', -1, id(client, 1)), client).toMatchObject({ kind: 'set' });
    }
    expect(version(feeder, '/r')).toBe(7);
    expect(feeder.machine.clientCount).toBe(7);
  });

  it('client ids with the same hash are different clients', () => {
    const [hashSeed, clients] = [0x811c_9dc5 | 0, ['declinate', 'macallums']];
    expect(new Set(clients.map((name) => nameHash(bytesOf(name), 0, name.length, hashSeed))).size).toBe(1);
    const feeder = new Feeder({ hashSeed });
    for (const client of [...clients, ...clients]) feeder.set('/', 'x', -1, id(client, 1));
    expect(version(feeder, '/')).toBe(2);
  });

  it('request ids up to 2^53 - 1 are supported', () => {
    const feeder = feederWith();
    const largest = Number.MAX_SAFE_INTEGER;
    const first = feeder.create('/a', '', id('c', largest));
    expect(feeder.create('/a', '', id('c', largest, largest - 1))).toEqual(first);
    expect(feeder.create('/a', '', id('c', largest - 2 ** 32, 0))).toMatchObject({ code: 'STALE_REQUEST' });
  });
});

describe('acknowledged replies', () => {
  it('a request at or below answeredThrough is STALE_REQUEST, and is not applied', () => {
    const feeder = feederWith();
    feeder.create('/a', '', id('c', 1));
    feeder.set('/a', 'x', -1, id('c', 2, 1));
    expect(feeder.set('/a', 'x', -1, id('c', 1, 1))).toMatchObject({ code: 'STALE_REQUEST', path: '/a' });
    expect(feeder.set('/a', 'x', -1, id('c', 1))).toMatchObject({ code: 'STALE_REQUEST' });
    expect(feeder.set('/a', 'x', -1, id('c', 3, 3))).toMatchObject({ code: 'STALE_REQUEST' });
    expect(version(feeder, '/a')).toBe(1);
  });

  it('a lower answeredThrough does not undo an earlier acknowledgement', () => {
    const feeder = feederWith();
    feeder.create('/a', '', id('c', 5));
    feeder.set('/a', '', -1, id('c', 9, 6));
    expect(codeOf(feeder.set('/a', '', -1, id('c', 6, 2)))).toBe('STALE_REQUEST');
  });
});

describe('the limits of the exactly-once table', () => {
  it('a write beyond repliesPerClientMax fails with TOO_MANY_REQUESTS, and can be retried later', () => {
    const feeder = feederWith({ repliesPerClientMax: 3 });
    feeder.create('/a');
    for (let request = 1; request <= 3; request++) feeder.set('/a', 'x', -1, id('c', request));
    expect(feeder.set('/a', 'x', -1, id('c', 4))).toMatchObject({ code: 'TOO_MANY_REQUESTS' });
    expect(version(feeder, '/a')).toBe(3);
    // A retry of an applied write still gets its stored reply.
    expect(codeOf(feeder.set('/a', 'x', -1, id('c', 3)))).toBe('set');
    expect(codeOf(feeder.set('/a', 'x', -1, id('d', 1)))).toBe('set');
    expect(codeOf(feeder.set('/a', 'x', -1, id('c', 4, 1)))).toBe('set');
    expect(version(feeder, '/a')).toBe(5);
  });

  it.each([
    [4, 10],
    [5, 11],
  ])('at feature level %i, a table for 10 clients takes %i', (level, count) => {
    const feeder = feederWith({ clientsMax: 10 });
    const limits = { valueBytesMax: 100, sessionsMax: 1 };
    feeder.apply({ kind: 'raiseLevel', level, limits, history: { id: new Uint8Array(16).fill(1) } });
    for (let at = 0; at < 20; at++) feeder.set('/', 'x', -1, id(`c${at}`, 1));
    expect(feeder.machine.clientCount).toBe(count);
  });

  it('a full table rejects new clients with TOO_MANY_CLIENTS, and evicts no existing client', () => {
    const feeder = feederWith({ clientsMax: 2 });
    feeder.create('/a');
    const first = feeder.set('/a', 'x', -1, id('c', 1));
    feeder.set('/a', 'x', -1, id('d', 1));
    expect(feeder.set('/a', 'x', -1, id('e', 1))).toMatchObject({ code: 'TOO_MANY_CLIENTS', path: '/a' });
    expect(feeder.set('/a', 'x', -1, id('c', 1))).toEqual(first);
    expect(codeOf(feeder.set('/a', 'x', -1, id('d', 2)))).toBe('set');
    expect(version(feeder, '/a')).toBe(3);
    expect(codeOf(feeder.set('/a', 'x'))).toBe('set');
  });

  it('above replyBytesMax, new clients are rejected and existing ones may store only one reply', () => {
    const feeder = feederWith({ replyBytesMax: 300 });
    feeder.create('/a');
    for (let request = 1; request <= 3; request++)
      expect(codeOf(feeder.set('/a', 'x', -1, id('c', request)))).toBe('set');
    expect(codeOf(feeder.set('/a', 'x', -1, id('c', 4)))).toBe('TOO_MANY_REQUESTS');
    expect(codeOf(feeder.set('/a', 'x', -1, id('d', 1)))).toBe('TOO_MANY_CLIENTS');
    expect(codeOf(feeder.set('/a', 'x', -1, id('c', 4, 3)))).toBe('set');
    expect(codeOf(feeder.set('/a', 'x', -1, id('d', 1)))).toBe('set');
  });

  it.each([
    [4, 10],
    [5, 11],
  ])('at feature level %i, space for exactly 10 replies takes %i', (level, count) => {
    const sample = feederWith();
    sample.set('/', 'x');
    const { dataBytes } = sample.machine;
    sample.set('/', 'x', -1, id('c', 1));
    const feeder = feederWith({ replyBytesMax: 10 * (sample.machine.dataBytes - dataBytes) });
    feeder.raiseLevel(level);
    for (let request = 1; request <= 15; request++) {
      // Another caller's transaction must not make the set count as one that returns values.
      feeder.applyAll([
        { command: { kind: 'transaction', compares: [], then: [{ kind: 'get', path: '/' }], else: [] } },
        { command: { kind: 'set', path: '/', data: null, expectedVersion: -1 }, writeId: id('c', request) },
      ]);
    }
    expect(version(feeder, '/')).toBe(count);
  });

  describe('the reserve of stored replies', () => {
    const get = { kind: 'get', path: '/large' } as const;
    const join = { kind: 'exists', path: '/' } as const;
    /** Returns a function that applies a transaction, after one client has filled the limit. */
    function filled(level: number) {
      const feeder = feederWith({ replyBytesMax: 100_000 });
      const limits = { valueBytesMax: 1_000, sessionsMax: 1 };
      feeder.apply({ kind: 'raiseLevel', level, limits, history: { id: new Uint8Array(16).fill(1) } });
      feeder.create('/large', 'x'.repeat(1_000));
      const send = (writeId: WriteId, then: TransactionOperation[], otherwise: TransactionOperation[] = []): string =>
        codeOf(feeder.apply({ kind: 'transaction', compares: [], then, else: otherwise }, writeId));
      for (let request = 1; send(id('buggy', request), [get]) === 'transaction';) request++;
      return send;
    }

    it('does not exist below feature level 5', () => {
      expect(filled(4)(id('new', 1), [join])).toBe('TOO_MANY_CLIENTS');
    });

    it('takes 16 small replies of a new client, and none of the client that filled the limit', () => {
      const send = filled(5);
      const codes = Array.from({ length: 17 }, (_, at) => send(id('new', at + 1), [join]));
      expect(codes).toEqual([...new Array<string>(16).fill('transaction'), 'TOO_MANY_REQUESTS']);
      expect(send(id('buggy', 1_000), [join])).toBe('TOO_MANY_REQUESTS');
    });

    it('takes no large reply of a new client', () => {
      const send = filled(5);
      expect(send(id('new', 1), [join, get])).toBe('TOO_MANY_CLIENTS');
      expect(send(id('new', 1), [join], [get])).toBe('TOO_MANY_CLIENTS');
    });

    it('is bounded, and a client without a stored reply still writes when it is full', () => {
      const send = filled(5);
      const codes = Array.from({ length: 200 }, (_, at) => send(id(`c${at}`, 1), [join]));
      expect(codes.at(-1)).toBe('TOO_MANY_CLIENTS');
      expect(send(id('c0', 2, 1), [get])).toBe('transaction');
    });
  });

  it('a malformed write id fails with MARSHALLING_ERROR, and adds no client', () => {
    const feeder = feederWith();
    const withId = (length: number, ...rest: number[]): Uint8Array => new Uint8Array([0x90, length, ...rest]);
    const results = feeder.applyBytes([
      withId(0, 1, 0),
      withId(1, 0xff, 1, 0),
      withId(1, 0x61, 0, 0),
      withId(65, ...new Array<number>(65).fill(0x61), 1, 0),
      withId(1, 0x61, 0x81, 0x00, 0),
    ]);
    expect(results.map(codeOf)).toEqual(new Array(5).fill('MARSHALLING_ERROR'));
    expect(feeder.machine.clientCount).toBe(0);
  });
});

describe('the expiry of idle clients', () => {
  it('the expiry of idle clients drops a client after clientRetentionMs, and its next write gets CLIENT_FORGOTTEN', () => {
    const feeder = feederWith({ clientRetentionMs: 1000 });
    feeder.create('/a');
    feeder.set('/a', 'x', -1, id('c', 1));
    feeder.timeMs += 998;
    expect(codeOf(feeder.set('/a', 'x', -1, id('c', 1)))).toBe('set');
    feeder.timeMs += 1000;
    expect(feeder.set('/a', 'x', -1, id('c', 2, 1))).toMatchObject({ code: 'CLIENT_FORGOTTEN', path: '/a' });
    expect(version(feeder, '/a')).toBe(1);
    expect(feeder.machine.clientCount).toBe(0);
    // The same client id can then be used by a new client.
    expect(codeOf(feeder.set('/a', 'x', -1, id('c', 1)))).toBe('set');
  });

  it("the expiry of idle clients is not triggered when the leader's clock jumps an hour ahead or back", () => {
    const feeder = feederWith();
    feeder.create('/a');
    const first = feeder.set('/a', 'x', -1, id('c', 1));
    for (const jumpMs of [3_600_000, -3_600_000, 7_200_000]) {
      feeder.timeMs += jumpMs;
      feeder.set('/a', 'somebody else');
    }
    expect(feeder.set('/a', 'x', -1, id('c', 1))).toEqual(first);
    expect(version(feeder, '/a')).toBe(4);
    expect(codeOf(feeder.set('/a', 'x', -1, id('c', 2, 1)))).toBe('set');
  });

  it('the exactly-once table returns CLIENT_FORGOTTEN to an unknown client that acknowledges earlier replies', () => {
    expect(codeOf(feederWith().create('/a', '', id('c', 2, 1)))).toBe('CLIENT_FORGOTTEN');
  });

  it('the expiry of idle clients drops the oldest clients first, a few per write, which makes space for new ones', () => {
    const feeder = feederWith({ clientRetentionMs: 1000, clientsMax: 20 });
    feeder.create('/a');
    for (let i = 0; i < 20; i++) feeder.set('/a', 'x', -1, id(`c${i}`, 1));
    feeder.set('/a', 'x', -1, id('c0', 2, 1));
    expect(codeOf(feeder.set('/a', 'x', -1, id('new', 1)))).toBe('TOO_MANY_CLIENTS');
    feeder.timeMs += 2000;
    feeder.set('/a', 'x');
    expect(feeder.machine.clientCount).toBe(16);
    expect(codeOf(feeder.set('/a', 'x', -1, id('new', 1)))).toBe('set');
    expect(feeder.machine.clientCount).toBe(13);
    // Client c0 wrote most recently, so it is dropped last.
    for (let i = 0; i < 2; i++) feeder.set('/a', 'x');
    expect(feeder.machine.clientCount).toBe(5);
    expect(codeOf(feeder.set('/a', 'x', -1, id('c19', 2, 1)))).toBe('CLIENT_FORGOTTEN');
  });

  it('the expiry of idle clients also runs on writes without a write id, and never drops an active client', () => {
    const feeder = feederWith({ clientRetentionMs: 10 });
    feeder.create('/a');
    for (let request = 1; request < 50; request++) {
      expect(codeOf(feeder.set('/a', 'x', -1, id('c', request, request - 1)))).toBe('set');
    }
    feeder.timeMs += 100;
    feeder.set('/a', 'x');
    expect(feeder.machine.clientCount).toBe(0);
  });
});
