import { BlockList } from 'node:net';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { decodeAcl, encodeAcl, isEncodedOpenAcl } from './acl-codec.ts';
import { isValidAclEntry, normalizeAcl } from './acl-validation.ts';
import {
  aclPermissions,
  OPEN_ACL,
  PERMISSION_ADMIN,
  PERMISSION_ALL,
  PERMISSION_READ,
  PERMISSION_WRITE,
  SUPER_AUTH_ID,
  type AclEntry,
} from './acl.ts';
import { ACL_BYTES_MAX, ACL_ENTRIES_MAX } from '../limits.ts';
import { acl } from '../testing/arbitraries.ts';

const entry = (scheme: string, id: string, permissions = PERMISSION_READ): AclEntry => ({ permissions, scheme, id });
const contains = (network: string, address: string): boolean =>
  aclPermissions([entry('ip', network)], [{ scheme: 'ip', id: address }]) === PERMISSION_READ;
const users = (count: number): AclEntry[] => Array.from({ length: count }, (_, i) => entry('digest', `u${i}:x`));

describe('the permissions of an ACL', () => {
  const ann = { scheme: 'digest', id: 'ann:hash' };
  const mixed = [
    entry('world', 'anyone'),
    entry('digest', 'ann:hash', PERMISSION_WRITE),
    entry('x509', 'CN=ops', PERMISSION_ADMIN),
  ];

  it('are the union of the entries that match', () => {
    expect(aclPermissions(mixed, [])).toBe(1);
    expect(aclPermissions(mixed, [ann])).toBe(3);
    expect(aclPermissions(mixed, [{ scheme: 'x509', id: 'CN=ops' }, ann])).toBe(19);
  });

  it('need the same scheme and the whole id', () => {
    const others = [
      { scheme: 'x509', id: 'ann:hash' },
      { scheme: 'digest', id: 'ann:has' },
      { scheme: 'digest', id: 'ann:hash\nsuper:' },
    ];
    expect(aclPermissions(mixed, others)).toBe(PERMISSION_READ);
    expect(aclPermissions([entry('ip', '0.0.0.0/0')], [{ scheme: 'digest', id: '10.0.0.1' }])).toBe(0);
    expect(aclPermissions([entry('world', 'someone'), entry('sasl', 'ann')], [ann])).toBe(0);
  });

  it('are complete for an administrator, and ignore unknown bits', () => {
    expect(aclPermissions([entry('world', 'anyone', 0)], [SUPER_AUTH_ID])).toBe(PERMISSION_ALL);
    expect(aclPermissions([entry('world', 'anyone', ~30)], [])).toBe(PERMISSION_READ);
  });
});

describe('an ip entry', () => {
  it.each([
    ['10.1.2.3', '10.1.2.3', true],
    ['10.1.2.3', '10.1.2.4', false],
    ['10.1.2.3/8', '::ffff:10.200.0.1', true],
    ['::ffff:10.0.0.0/104', '10.200.0.1', true],
    ['0.0.0.0/0', '255.255.255.255', true],
    ['0.0.0.0/0', '::1', false],
    ['::/0', '10.0.0.1', false],
    ['::/0', '2001:db8::1', true],
    ['0:0:0:0:0:0:0:1', '::1', true],
    ['FE80::/10', 'fe80::1%eth0', true],
    ['0.0.0.0/0', '', false],
    ['10.0.0.0/33', '10.0.0.0', false],
  ])('%s contains %s: %s', (network, address, isContained) => {
    expect(contains(network, address)).toBe(isContained);
  });

  it.each(['ipv4', 'ipv6'] as const)('agrees with BlockList of Node.js for %s', async (family) => {
    const bits = family === 'ipv4' ? 32 : 128;
    const format = (value: bigint): string => {
      const hex = value.toString(16).padStart(bits / 4, '0');
      return family === 'ipv6' ? hex.match(/.{4}/g)!.join(':') : Buffer.from(hex, 'hex').join('.');
    };
    // The lowest IPv6 addresses include the IPv4-mapped ones, which BlockList treats differently.
    const base = fc.bigInt({ min: family === 'ipv6' ? 3n << 100n : 0n, max: (1n << BigInt(bits)) - 1n });
    await fc.assert(
      fc.property(base, fc.nat(bits), fc.nat(bits - 1), (value, prefix, flipped) => {
        const [network, address] = [format(value), format(value ^ (1n << BigInt(flipped)))];
        const list = new BlockList();
        list.addSubnet(network, prefix, family);
        expect(contains(`${network}/${prefix}`, address)).toBe(list.check(address, family));
      }),
      { numRuns: 500 },
    );
  });
});

describe('the entries that a client sends', () => {
  it.each([
    ['world', ['anyone'], ['', 'Anyone']],
    ['digest', ['ann:hash', ':hash', 'a\nb:hash'], ['ann', 'ann:', 'a:b:c']],
    ['x509', ['CN=ann,O=Example'], ['', 'ann', '=ann']],
    [
      'ip',
      ['10.0.0.1', '10.0.0.0/32', '::', '1::/128', '::1.2.3.4'],
      [
        '',
        'localhost',
        '10.0.0',
        '10.0.0.256',
        '10.0.0.0/',
        '10.0.0.0/-1',
        '10.0.0.0/8/8',
        '::/129',
        ':::',
        '1::2::3',
        '1:2:3:4:5:6:7',
        '1:2:3:4::5:6:7:8',
        '1.2.3.4::',
        'fe80::1%eth0',
      ],
    ],
    ['super', [], ['']],
    ['auth', [], ['']],
    ['sasl', [], ['ann']],
  ])('need a well-formed id for the scheme %s', (scheme, valid, invalid) => {
    expect([...valid, ...invalid].filter((id) => isValidAclEntry({ scheme, id }))).toEqual(valid);
  });

  it('lose their duplicates and keep their order', () => {
    const [a, b] = [entry('ip', '::1'), entry('ip', '::1', PERMISSION_WRITE)];
    expect(normalizeAcl([b, a, { ...b }])).toEqual([b, a]);
    expect(normalizeAcl([...OPEN_ACL, ...OPEN_ACL])).toBe(OPEN_ACL);
    expect(normalizeAcl([...users(ACL_ENTRIES_MAX), ...users(9)])).toHaveLength(ACL_ENTRIES_MAX);
  });

  it('are rejected if there are none, too many, too large or invalid ones', () => {
    const large = entry('x509', `CN=${'x'.repeat(ACL_BYTES_MAX)}`);
    for (const entries of [[], users(ACL_ENTRIES_MAX + 1), [large], [...users(1), entry('sasl', 'ann')]])
      expect(normalizeAcl(entries)).toBeUndefined();
  });
});

describe('an encoded ACL', () => {
  it('is decoded only if it is complete', async () => {
    await fc.assert(
      fc.property(acl, fc.nat(), (entries, cut) => {
        const bytes = encodeAcl(entries);
        expect(decodeAcl(bytes)).toEqual(entries);
        expect(decodeAcl(bytes, 0, cut % bytes.length)).toBeUndefined();
        expect(decodeAcl(Uint8Array.of(...bytes, 0))).toBeUndefined();
      }),
    );
  });

  it('is malformed beyond the limits, or with invalid UTF-8', () => {
    for (const entries of [[], users(ACL_ENTRIES_MAX + 1), [entry('x509', 'x'.repeat(ACL_BYTES_MAX))]])
      expect(decodeAcl(encodeAcl(entries))).toBeUndefined();
    expect(decodeAcl(Uint8Array.of(1, 2, 0, 1, 0xff))).toBeUndefined();
  });

  it('is recognized as the open one', () => {
    const isOpen = (bytes: Uint8Array): boolean => isEncodedOpenAcl(bytes, 0, bytes.length);
    expect([OPEN_ACL, [entry('world', 'anyone')]].map(encodeAcl).map(isOpen)).toEqual([true, false]);
  });
});
