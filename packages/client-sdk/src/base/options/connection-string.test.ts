import { Duplex } from 'node:stream';
import { describe, expect, it } from 'vitest';
import { createClient, isZklError, type ClientOptions } from '../../index.ts';
import { CLIENT_BOUNDS } from './client-bounds.ts';
import { resolveOptions } from '../../engine/shared/resolve-options.ts';

const resolve = (input: unknown) => resolveOptions(input, { discover: true });

function refusalOf(input: unknown): string {
  try {
    resolve(input);
  } catch (error) {
    if (isZklError(error, 'BAD_ARGUMENTS') && error.outcome === 'rejected') return error.message;
  }
  throw new Error('Not refused');
}

describe('a connection string', () => {
  it('gives endpoints and options', () => {
    const options = resolve('zkl://h1:7001,[::1]:7002/?timeoutMs=5000&monotonicReads=false&server=2');
    expect(options.endpoints).toEqual([
      { address: 'h1:7001', url: 'http://h1:7001' },
      { address: '[::1]:7002', url: 'http://[::1]:7002' },
    ]);
    expect(options).toMatchObject({ timeoutMs: 5_000, monotonicReads: false, server: 2, discover: true });
  });

  it('has defaults', () => {
    expect(resolve('zkl://h:1')).toEqual({
      endpoints: [{ address: 'h:1', url: 'http://h:1' }],
      name: '',
      diagnostics: expect.objectContaining({ hasLogger: false }) as unknown,
      drain: expect.objectContaining({ timeoutMs: 5_000 }) as unknown,
      sessionTimeoutMs: 10_000,
      hasSessionTimeout: false,
      timeoutMs: 10_000,
      attemptTimeoutMs: 2_000,
      server: undefined,
      discover: true,
      leaderAfterCalls: 0,
      monotonicReads: true,
      writesInFlightMax: 1_024,
      writesQueuedMax: 16_384,
      readsInFlightMax: 1_024,
      readsQueuedMax: 16_384,
      bounds: CLIENT_BOUNDS,
      messageBytesMax: 16_777_216,
      stream: true,
      chroot: '',
    });
  });

  it('lets clients with TLS stay on followers, unless they ask for the leader', () => {
    expect(resolve('zkls://h:1').leaderAfterCalls).toBe(32);
    expect(resolve('zkls://h:1/?leaderAfterCalls=0').leaderAfterCalls).toBe(0);
  });

  it('may name a root within the tree', () => {
    expect(resolve('zkl://h:1/app/one?stream=false')).toMatchObject({ chroot: '/app/one', stream: false });
    expect(resolve('zkl://h:1?stream=FALSE&discover=True')).toMatchObject({ stream: false, discover: true });
    expect(resolve('zkl://h:1/').chroot).toBe('');
  });

  it.each([
    'zkl://h1:1,[::1]:2/app',
    'zkl://h1:1/app,[::1]:2/app',
    ' zkl://h1:1, [::1]:2 /app\r\n',
    'zkl://h1:1 /app ,\t[::1]:2/app',
    'ZKL://h1:1,,[::1]:2,/app',
    'h1:1,[::1]:2/app',
  ])('%j is two servers and a root', (text) => {
    const { endpoints, chroot } = resolve(text);
    expect([endpoints.map(({ address }) => address), chroot]).toEqual([['h1:1', '[::1]:2'], '/app']);
  });

  it('may have a comma in its root', () => {
    expect(resolve('zkl://h:1/a,b/c,d')).toMatchObject({ chroot: '/a,b/c,d', endpoints: [{ address: 'h:1' }] });
  });

  it('may ask for TLS', () => {
    expect(resolve('zkls://h:443').endpoints).toEqual([{ address: 'https://h:443', url: 'https://h:443' }]);
  });

  it('may name a cluster whose servers DNS tells', () => {
    const address = 'zkl+srv://Crew.example.org';
    const endpoints = [{ address, url: 'http://_zkl._tcp.crew.example.org:80', isClusterName: true }];
    expect(resolve('zkl+srv://Crew.example.org/app?timeoutMs=5')).toMatchObject({ endpoints, chroot: '/app' });
    expect(resolve({ endpoints: [address] }).endpoints).toEqual(endpoints);
  });

  it('names no cluster where DNS cannot be asked', () => {
    const noClusterNames = { reason: 'this is a page', hint: 'Give an address' };
    expect(() => resolveOptions('zkl+srv://crew', { discover: false, noClusterNames })).toThrow(
      'zkl+srv://crew cannot be used: this is a page. Give an address.',
    );
    expect(() => createClient({ endpoints: ['zkl+srv://crew'], connect: () => new Duplex() })).toThrow(
      'zkl+srv://crew cannot be used',
    );
  });

  it.each([
    ['zkl+srv://', 'names no server'],
    ['zkl+srv://crew:7001', 'is not a valid SRV name'],
    ['zkl+srv://10.0.0.1,x y', 'is not a valid SRV name'],
    ['zkl+srv://a..b', 'is not a valid SRV name'],
    [`zkl+srv://${'a'.repeat(241)}`, 'is not a valid SRV name'],
    ['zkl+dns://crew', 'is not a connection string'],
    ['', 'names no server'],
    [' \n', 'names no server'],
    ['nowhere', '"nowhere" is not an endpoint'],
    ['zkl:///app', 'names no server'],
    ['http://h1:7001', 'is not a connection string'],
    ['zkl://h1:7001/#x', 'is not a connection string'],
    [`zkl://${'h:1,'.repeat(5_000)}`, 'is not a connection string'],
    ['zkl://', 'names no server'],
    ['zkl://,', 'names no server'],
    ['zkl://h1:7001/app,h2:7001', 'different roots: "/app" and ""'],
    ['zkl://h1:7001/a,h2:7001/b', 'different roots: "/a" and "/b"'],
    ['zkl://h1:7001,h2:7001/a,h3:7001/a', 'different roots: "" and "/a"'],
    ['zkl://h1', '"h1" is not an endpoint'],
    ['zkl://h1:0', 'is not an endpoint'],
    ['zkl://h1:70000', 'is not an endpoint'],
    ['zkl://user:secret@h1:7001', 'is not an endpoint'],
    ['zkl://h 1:7001', 'is not an endpoint'],
    ['zkl://h1:7001/app/', 'ends with /'],
    ['zkl://h1:7001/app//x', 'empty segment'],
    ['zkl://h1:7001/?timeout=5', 'unknown option "timeout"'],
    ['zkl://h1:7001/?timeoutMs=5&timeoutMs=6', 'timeoutMs twice'],
    ['zkl://h1:7001/?timeoutMs=1e3', 'sets timeoutMs to "1e3"'],
    ['zkl://h1:7001/?timeoutMs=', 'sets timeoutMs to ""'],
    ['zkl://h1:7001/?timeoutMs=0', 'Invalid timeoutMs: 0'],
    ['zkl://h1:7001/?discover=1', 'sets discover to "1"'],
    ['zkl://h1:7001/?discover=false&server=1', 'server needs discover'],
    ['zkl://h1:7001/?__proto__=1', 'unknown option'],
  ])('%s is refused', (text, reason) => {
    expect(refusalOf(text)).toContain(reason);
  });
});

describe('options', () => {
  it.each<[unknown, string]>([
    [undefined, 'needs a connection string or options'],
    [null, 'needs a connection string or options'],
    [{}, 'Invalid endpoints: undefined'],
    [{ endpoints: [] }, 'Invalid endpoints: an array of length 0'],
    [{ endpoints: 'h:1?timeoutMs=0' }, 'timeoutMs'],
    [{ endpoints: Array.from({ length: 65 }, (_, i) => `h:${i + 1}`) }, 'an array of length 65'],
    [{ endpoints: [5] }, 'is not an endpoint'],
    [{ endpoints: [''] }, 'names no server'],
    [{ endpoints: ['h:1'], retries: 3 }, 'no option "retries"'],
    [{ endpoints: ['h:1'], writesInFlightMax: 2_049 }, 'Invalid writesInFlightMax: 2049'],
    [{ endpoints: ['h:1'], messageBytesMax: Number.NaN }, 'Invalid messageBytesMax: NaN'],
    [{ endpoints: ['h:1'], monotonicReads: 'yes' }, 'Invalid monotonicReads: "yes"'],
    [{ endpoints: ['http://h:1/?a=b'] }, 'is not an endpoint'],
    [{ endpoints: ['ftp://h:1'] }, 'is not an endpoint'],
  ])('%o are refused', (input, reason) => {
    expect(refusalOf(input)).toContain(reason);
  });

  it('may have white space around an endpoint, and an empty one', () => {
    expect(resolve({ endpoints: ' h:1, k:2\n,'.split(',') }).endpoints.map(({ url }) => url)).toEqual([
      'http://h:1',
      'http://k:2',
    ]);
  });

  it('name an endpoint once though it is given twice', () => {
    expect(resolve({ endpoints: ['h:1', 'http://h:1/'] }).endpoints).toHaveLength(1);
  });

  it('are checked when the client is made', () => {
    expect(() => createClient({ endpoints: ['nowhere'] } satisfies ClientOptions)).toThrow('is not an endpoint');
  });
});
