import { afterEach, describe, expect, it, vi } from 'vitest';
import { expandString } from './base/options/connection-string.ts';
import { parseNodeString, withEnvironment } from './environment.ts';
import { createClient } from './index.ts';

afterEach(() => void vi.unstubAllEnvs());

describe('the options from the environment', () => {
  it("default to the server's default address, also if the variables are empty", () => {
    for (const environment of [{}, { ZKL_ENDPOINTS: ' ', ZKL_TOKEN: '', ZKL_CA_FILE: '' }])
      expect(withEnvironment({}, environment)).toEqual({ endpoints: ['127.0.0.1:7001'] });
  });

  it.each([
    ['a:1, b:2', ['a:1', 'b:2']],
    ['zkls://a:1,b:2/', ['https://a:1', 'https://b:2']],
    ['https://a:1, https://b:2', ['https://a:1', 'https://b:2']],
    ['zkl+srv://crew.test', ['zkl+srv://crew.test']],
  ])('accept ZKL_ENDPOINTS=%s', (ZKL_ENDPOINTS, endpoints) => {
    expect(withEnvironment({}, { ZKL_ENDPOINTS })).toEqual({ endpoints });
  });

  it('give precedence to options, then to the query, then to the other variables', () => {
    const environment = {
      ZKL_ENDPOINTS: 'zkls://a:1/?caFile=query.pem&timeoutMs=5&clearText=true',
      ZKL_CA_FILE: 'variable.pem',
      ZKL_CERT_FILE: 'own.pem',
      ZKL_KEY_FILE: 'own.key',
      ZKL_TOKEN: 'unused',
      ZKL_TOKEN_FILE: 'app.token',
    };
    expect(withEnvironment({ timeoutMs: 7, tls: undefined }, environment)).toEqual({
      endpoints: ['https://a:1'],
      timeoutMs: 7,
      tls: { caFile: 'query.pem', certFile: 'own.pem', keyFile: 'own.key' },
      credentials: { tokenFile: 'app.token', clearText: true },
    });
  });

  it('are read only if the application names no endpoints', async () => {
    vi.stubEnv('ZKL_TOKEN_FILE', 'no-such-file');
    expect(() => createClient()).toThrow('no-such-file');
    expect(() => createClient({ logger: false })).toThrow('no-such-file');
    await createClient({ endpoints: ['a:1'] }).close();
  });

  it('do not replace an argument that is undefined by mistake', () => {
    expect(() => createClient(undefined)).toThrow('needs a connection string');
    expect(() => createClient({ endpoints: undefined } as never)).toThrow('Invalid endpoints: undefined');
  });
});

describe('a password in an address', () => {
  const passwords = ['', ',', '/', '?', '#', '@', ':', '?a=', '/,h:1/'].map((separator) => `s3cret${separator}s3cret`);

  it.each(['', 'zkl://', 'zkls+srv://', 'https://', 'redis://'])('is not in the error, after %j', (scheme) => {
    for (const password of [...passwords, '?s3cret']) {
      const address = `${scheme}user:${password}@127.0.0.1:1`;
      vi.stubEnv('ZKL_ENDPOINTS', address);
      for (const create of [() => createClient(address), () => createClient()])
        expect(create, address).toThrow(/^BAD_ARGUMENTS(?![^]*s3cret)/);
    }
  });

  it.each(['redis://a:1?password=s3cret', 'a:1,Password=s3cret@s3cret'])('is not in the error for %s', (address) => {
    expect(() => createClient(address)).toThrow(/^BAD_ARGUMENTS(?![^]*s3cret)/);
  });

  it.each([
    ['https://a/?token=s3cret', 'Address 1 is not a connection string'],
    ['a:1,me:s3cret,s3cret@b:2', 'Address 2 is not an endpoint'],
    ['s3cret,s3cret@b:2', 'Address 1 is not an endpoint'],
    ['zkl+srv://me:s3cret@crew', 'Address 1 is not a valid SRV name'],
    ['s3cret/s3cret@b', 'Address 1 is not an endpoint'],
    ['zkl://a:1,s3cret/@b:2', 'Address 2 is not an endpoint'],
    ['zkl://?token=s3cret', 'names no server'],
    ['a:1?timeoutMs=5&s3cret', 'unknown option at position 2'],
    ['a:1?timeoutMs=5;token=s3cret', 'sets timeoutMs to an invalid value'],
    ['me:1/s3cret,a:1/s3cret@b:2', 'different roots'],
    [{ endpoints: ['a:1', '', 'wss://b/s3cret'] }, 'Address 3 is not an endpoint'],
  ])('is not quoted from %j', (input, message) => {
    expect(() => createClient(input)).toThrow(message);
    expect(() => createClient(input)).not.toThrow('s3cret');
  });

  it('is not blamed for a typo', () => {
    expect(() => createClient('a:1;b:2/@app')).toThrow('"a:1;b:2" is not an endpoint');
  });

  it.each([
    ['zkl://a:1,b:2/app:x@y', { chroot: '/app:x@y' }],
    ['[::1]:1/@scope', { chroot: '/@scope' }],
    ['zkl+srv://crew.test/app:x@y', { chroot: '/app:x@y' }],
    ['zkls://a:1?caFile=C:/me@work.pem', { tls: { caFile: 'C:/me@work.pem' } }],
    ['https://a,https://b:2/@zkl', { endpoints: ['https://a', 'https://b:2/@zkl'] }],
  ])('is not seen in %s', (ZKL_ENDPOINTS, options) => {
    expect(withEnvironment({}, { ZKL_ENDPOINTS })).toMatchObject(options);
  });
});

describe('a connection string as endpoints', () => {
  it('is parsed like the argument, and the options that are set override its query', () => {
    const endpoints = 'zkls://a:1,b:2/shop?caFile=ca.pem&timeoutMs=5&stream=false';
    expect(expandString({ endpoints, timeoutMs: 7, stream: undefined }, parseNodeString)).toEqual({
      ...parseNodeString(endpoints),
      timeoutMs: 7,
    });
  });

  it('keeps the TLS options of its query that the option tls does not set', () => {
    const endpoints = 'zkls://a:1?caFile=ca.pem&serverName=a';
    const tls = { caFile: undefined, serverName: 'b' };
    expect(expandString({ endpoints, tls }, parseNodeString)).toMatchObject({
      tls: { caFile: 'ca.pem', serverName: 'b' },
    });
    expect(() => createClient({ endpoints, tls: true as never })).toThrow('Invalid tls');
  });

  it('reads no variable, and an empty one is refused', async () => {
    vi.stubEnv('ZKL_TOKEN_FILE', 'no-such-file');
    await createClient({ endpoints: 'zkl://127.0.0.1:1', timeoutMs: 5 }).close();
    expect(() => createClient({ endpoints: 'zkl://127.0.0.1:1/?timeoutMs=0' })).toThrow('timeoutMs');
    expect(() => createClient({ endpoints: '' })).toThrow('names no server');
  });
});
