import { expect, it } from 'vitest';
import type { ServerOptionsInput } from './define-options.ts';
import { printableOptions, resolveOptions, withServerId } from './resolve-options.ts';

const peerSecret = '0123456789abcdef';
const members = '1=db1.example:7001,2=db2.example:7001,3=db3.example:7001';
const auth = { policyFile: 'policy.yaml' };
const JOINING = { join: 'db1.example:7001', advertise: 'db4.example:7004', peerSecret, auth };

it('gives a joining server no id and no members, and never lets it bootstrap', () => {
  const options = resolveOptions(JOINING);
  expect(options).toMatchObject({ serverId: 0, isInitial: false, host: 'db4.example', port: 7004 });
  expect([options.members.size, options.initialClusterState]).toEqual([0, 'existing']);
  expect(resolveOptions({ ...printableOptions(options), peerSecret })).toEqual(options);
});

it('finds its id in members by the advertised address, and joins if it is not there', () => {
  const at = (advertise: string) => resolveOptions({ members, advertise, peerSecret, auth });
  expect(at('DB2.example:7001')).toMatchObject({ serverId: 2, isInitial: true, initialClusterState: 'auto' });
  const joining = at('db4.example:7001');
  expect(joining).toMatchObject({ serverId: 0, isInitial: false, initialClusterState: 'existing' });
  expect([withServerId(joining, 2).isInitial, withServerId(joining, 4).isInitial]).toEqual([true, false]);
  expect(
    resolveOptions({ serverId: 'hostname', members, advertise: 'db4.example:7001', peerSecret, auth }).serverId,
  ).toBe(0);
});

it.each<[ServerOptionsInput, boolean]>([
  [{ peerSecret }, true],
  [{ peerSecretFile: 'secrets' }, true],
  [{ insecurePeers: true }, false],
  [{ peerSecret, port: 0 }, false],
  [{ peerSecret, tls: { mode: 'auto' } }, false],
])('a single server with %j accepts new members: %s', (input, accepts) => {
  expect(resolveOptions(input).acceptsNewMembers).toBe(accepts);
});

it.each<[ServerOptionsInput, string]>([
  [{ peerSecret: undefined, insecurePeers: true }, "needs the cluster's peer secret"],
  [{ port: 0 }, 'needs a fixed port'],
  [{ advertise: undefined, host: '*' }, 'needs an address that its peers can connect to'],
  [{ advertise: '0.0.0.0:7001' }, 'no server can connect to 0.0.0.0:7001'],
  [{ join: ['[::]:7001'] }, 'no server can connect to [::]:7001'],
  [{ join: 'db1.example' }, '"db1.example" is not an address'],
  [{ initialClusterState: 'always' }, 'must not bootstrap a cluster'],
  [{ tls: { mode: 'auto' } }, 'auto works only in a single-server cluster'],
])('rejects a joining server with %j', (input, problem) => {
  expect(() => resolveOptions({ ...JOINING, ...input })).toThrow(problem);
});

it.each([
  [{ join: 'a:1,redis://me:s3cret@b:2' }, 'entry 2'],
  [{ members: '1=a:1,me:s3cret@b:2' }, 'entry 2'],
  [{ members: 'https://a/s3cret?key=s3cret' }, 'entry 1'],
  [{ members: { 1: 'a:1', 2: 'https://b/s3cret' } }, 'entry 2'],
  [{ advertise: 'me:s3cret@b:2' }, 'entry 1'],
  [{ adminAddress: 'me:s3cret@b:2' }, 'entry 1'],
])('the error for %j names %s, and not the secret', (options, entry) => {
  const resolve = () => resolveOptions({ dataDir: 'data', ...options });
  expect(resolve).toThrow(`${entry} is not`);
  expect(resolve).not.toThrow('s3cret');
});
