import { hostname } from 'node:os';
import { expect, expectTypeOf, it } from 'vitest';
import type { createServer, CreateServerOptions } from '../create-server.ts';
import { loadOptions } from './load-options.ts';
import { parseMembers } from './parse-member-addresses.ts';
import { ownMember } from './member-by-hostname.ts';

const members = parseMembers('1=zkl-1.zkl.svc:1,2=zkl-10.zkl.svc:1,3=DB1:1,4=db.east:1,5=db.west:1,6=10.0.0.1:1');

it.each([
  ['zkl-1', 1],
  ['ZKL-10', 2],
  ['db1.example.org', 3],
  ['db.west', 5],
])('takes %s for server %i', (machine, id) => {
  expect(ownMember(members, machine)).toBe(id);
});

it.each([
  ['zkl', 'no member (zkl-1.zkl.svc, '],
  ['10', 'no member'],
  ['db', 'servers 4, 5'],
  ['db.north', 'servers 4, 5'],
])('does not guess for %s', (machine, words) => {
  expect(ownMember(members, machine)).toHaveProperty('problem', expect.stringContaining(words));
});

it('is taken by createServer, while programs go on reading serverId as a number', () => {
  expectTypeOf<typeof createServer>().toBeCallableWith({ serverId: 'hostname' });
  expectTypeOf<CreateServerOptions['serverId']>().toEqualTypeOf<number | undefined>();
});

it('settles the id, and with it the port; or names where the word came from', () => {
  const load = (list: string): unknown => {
    const environment = {
      ZKL_SERVER_ID: 'hostname',
      ZKL_MEMBERS: list,
      ZKL_INSECURE_PEERS: 'true',
      ZKL_REQUIRE_POLICY: 'false',
    };
    return loadOptions({ flags: new Map(), environment, file: undefined }).options;
  };
  expect(load(`1=127.0.0.1:7001,2=${hostname()}.test:7002`)).toMatchObject({ serverId: 2, port: 7002 });
  expect(() => load('')).toThrow(/serverId = "hostname" \(from ZKL_SERVER_ID\).*members option, which is not set/);
});
