import type { SecurityStatus } from '../index.ts';
import { expect, it } from 'vitest';
import { securityNotes } from './security-notes.ts';

const PLAIN = {
  policyDigest: '',
  policyEnforced: false,
  openToEverybody: false,
  tlsMode: 'off',
  clearTextClients: 0,
  clearTextFrom: [],
  reloadsFailed: [],
  certificateExpiresAtMs: 0,
};
const ENFORCED = { policyDigest: 'aaaaaaaa', policyEnforced: true };

function notes(...all: (Partial<SecurityStatus> | undefined)[]): string {
  const servers = all.map((own, index) => ({ serverId: index + 1, security: own && { ...PLAIN, ...own } }));
  return securityNotes(servers)
    .map(([text]) => text)
    .join('\n');
}

it('says nothing of a cluster on loopback without TLS and policy', () => {
  expect(notes({ clearTextClients: 3 }, undefined)).toBe('');
});

it('names a server whose certificate its peers will refuse', () => {
  const tls = { tlsMode: 'required' };
  expect(notes(tls, { ...tls, certificateRefused: true })).toMatch(/^server 2: peers will refuse[^\n]*$/);
});

it('names the servers that are more open than they seem', () => {
  expect(notes({ openToEverybody: true }, {}, { openToEverybody: true })).toMatch(/^servers 1, 3: open to everybody/);
  expect(notes(ENFORCED, { ...ENFORCED, aclsUnprotected: true })).toMatch(/^server 2: anyone can bypass some [^\n]*$/);
  expect(notes(ENFORCED, {}, undefined)).toBe('servers 2, 3: no policy, so permissions are not checked');
  expect(notes(ENFORCED, { policyDigest: 'bbbbbbbb' })).toMatch(/^server 2: .*not enforced\n.*differ.*2 has bbbbbbbb/);
  expect(notes(ENFORCED, ENFORCED)).toBe('all responding servers enforce the policy aaaaaaaa');
});

it('shows who still speaks clear text during a change-over', () => {
  const some = { tlsMode: 'optional', clearTextClients: 2, clearTextFrom: ['192.0.2.1'] };
  expect(notes({}, some, { tlsMode: 'optional' }, { tlsMode: 'required' }).split('\n')).toEqual([
    'server 1: no TLS',
    'server 2: TLS is optional, and 2 clients use clear text, from 192.0.2.1',
    'server 3: TLS is optional, and no client uses clear text',
  ]);
});

it('does not say that all is well while a changed file is not in force', () => {
  const told = notes({ ...ENFORCED, reloadsFailed: ['policy', 'tls'] }, { ...ENFORCED, reloadsFailed: ['policy'] });
  expect(told).toMatch(/^servers 1, 2: the changed policy is NOT in force.*\nserver 1: changed files \(tls\).*$/);
});

it('warns of a certificate in its last 14 days', () => {
  const servers = [15, 13, -1].map((days) => ({ certificateExpiresAtMs: Date.now() + days * 86_400_000 }));
  expect(notes(...servers)).toMatch(/^server 2: its certificate expires .*\nserver 3: its certificate expired .*$/);
});
