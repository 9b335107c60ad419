import { expect, it } from 'vitest';
import { parse } from 'yaml';
import type { ServerOptionsInput } from './define-options.ts';
import { loadOptions } from './load-options.ts';
import { resolveOptions } from './resolve-options.ts';

const members = '1=db1.example:7001,2=db2.example:7001';
const peerSecret = '0123456789abcdef';
const auth = { policyFile: 'policy.yaml' };

it.each<[ServerOptionsInput, string]>([
  [{ host: '*' }, 'all addresses'],
  [{ host: '0.0.0.0' }, 'all addresses'],
  [{ host: '192.0.2.1' }, '192.0.2.1'],
  [{ host: '127.999.0.1' }, '127.999.0.1'],
  [{ host: '127.0.0.1.example' }, '127.0.0.1.example'],
  [{ members, peerSecret }, 'db1.example'],
  [{ join: 'db1.example:7001', advertise: 'db4.example:7001', peerSecret }, 'db4.example'],
])('a server with %j needs a policy or the choice of open access', (input, where) => {
  expect(() => resolveOptions(input)).toThrow(`would listen on ${where} without a policy`);
  expect(resolveOptions({ ...input, auth }).requirePolicy).toBe(true);
  expect(resolveOptions({ ...input, requirePolicy: false }).auth.policyFile).toBeUndefined();
});

it.each([undefined, 'localhost', '::1', '127.8.9.10'])('a server on the host %s needs neither', (host) => {
  expect(resolveOptions({ host, adminAddress: '*:7070' })).toMatchObject({ requirePolicy: true });
});

it('each variable and option in the refusal lets the server start', () => {
  let message = '';
  try {
    resolveOptions({ host: '*' });
  } catch (error) {
    ({ message } = error as Error);
  }
  const variables = [...message.matchAll(/^ {2}(ZKL_\w+)=(.*)$/gm)].map(([, name, value]) => {
    const environment = { ZKL_HOST: '*', [name!]: value };
    return loadOptions({ flags: new Map(), environment, file: undefined }).options;
  });
  const options = [...message.matchAll(/^ {2}(\w+: .*)$/gm)].map(([, line]) =>
    resolveOptions({ host: '*', ...(parse(line!) as ServerOptionsInput) }),
  );
  expect(variables).toMatchObject([{ auth }, { requirePolicy: false }]);
  expect(options).toEqual(variables);
});

it('only insecurePeers together with open access waives the peer secret', () => {
  for (const half of [{ insecurePeers: true, auth }, { requirePolicy: false }]) {
    expect(() => resolveOptions({ members, ...half })).toThrow(
      /^peerSecret: .*both insecurePeers: true and requirePolicy: false$/,
    );
  }
  expect(resolveOptions({ members, insecurePeers: true, requirePolicy: false }).peerSecret).toBeUndefined();
});
