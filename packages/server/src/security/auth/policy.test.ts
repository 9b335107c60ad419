import * as wire from '@zkl/wire';
import { KIND_CREATE_WITH_CONTAINERS, KIND_KEEPS_QUOTAS, KIND_PUT_WITH_TTL } from '@zkl/wire/internal';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { resolveOptions } from '../../options/resolve-options.ts';
import { Caller } from './caller.ts';
import { explain, policyWarnings } from './explain-policy.ts';
import { CLASS_NEEDS, KIND_NEEDS, QUERY_NEEDS } from './required-rights.ts';
import { parsePolicy, parsePolicyAsync } from './parse-policy.ts';
import { aclBypass } from './policy-status.ts';
import { EXISTS, PATH_RIGHT_NAMES, PATH_RIGHTS, READ, WRITE } from './rights.ts';

const parse = (text: string) => parsePolicy(text, 'p.yaml');
const grant = (fields: string) => `grants:\n  - { ${fields} }`;

describe('a policy file', () => {
  it.each([
    ['# nothing', ':1: the policy is empty'],
    ['- a', 'must be a map'],
    ['grants: [', 'invalid YAML'],
    ['enforce: true\ngrants:\u00a0[]', 'line 2 contains a no-break space'],
    ['grants: []\n---\nenforce: false', 'must contain one YAML document'],
    ['enforce: false\n...\ngrants: []', 'must contain one YAML document'],
    ['grants: []\ngrants: []', ':2: "grants" appears twice'],
    ['grants: all', 'must be a list'],
    ['callers: { a: { subject: { b: c } } }', 'must be a single string'],
    ['? [a]\n: b', 'must be a single string'],
    ['callers: { a: { token: abc } }', 'its hash'],
    ['deny: []', 'no key "deny"'],
    ['enforce: no', 'true or false'],
    ['enforce:', 'is missing'],
    ['callers: { anyone: { subject: a } }', 'means every caller'],
    ['callers: { __proto__: { subject: a } }', 'is not a valid name'],
    ['callers: { a: {} }', 'needs a certificate'],
    ['callers: { a: { subject: s }, b: { subject: [t, s] } }', '"b" has the same subject as "a"'],
    ['callers: { a: { subject: s } }\ngroups: { a: [] }', 'both a caller and a group'],
    ['groups: { g: [constructor] }', '"constructor" is not a caller'],
    ['groups: { g: &x [anyone], h: *x }', 'aliases are not supported'],
    [grant('to: anyone, path: /a/*, allow: read'), ':2: the path "/a/*" contains a wildcard'],
    [grant('to: anyone, path: /a/, allow: read'), 'the path "/a/" ends with /'],
    [grant('to: anyone, allow: read'), '"path" is missing'],
    [grant('path: /, allow: read'), '"to" is missing'],
    [grant('to: anyone, path: /, allow: []'), 'a grant only adds rights'],
    [grant('to: anyone, path: /, allow: [operate]'), 'allowed: read, write, admin'],
    ['cluster: [{ to: anyone, path: /a, allow: observe }]', 'no key "path"'],
  ])('%j is refused', (text, problem) => {
    expect(() => parse(text)).toThrow(problem);
  });

  it.each(['{ token: hunter2 }', '{ token:hunter2 }', 'hunter2'])('does not repeat the token in %s', (caller) => {
    expect(() => parse(`callers: { a: ${caller} }`)).toThrow(/^(?![^]*hunter2)/);
  });

  it.each(['- a', 'grants: [', 'callers: { a: b }', grant('to: anyone, path: /, allow: all')])(
    'reports the error in %j, and none that follows from it',
    (text) => expect(() => parse(text)).toThrow(/^p\.yaml:\d: .*$/),
  );

  it('reports the first twenty errors in the order of their lines', () => {
    const text = `grants:\n${'  - { to: anyone, allow: read }\n'.repeat(20)}deny: []`;
    expect(() => parse(text)).toThrow(/^p\.yaml:2: (?:.*\n){19}p\.yaml:21: .*\n.* 1 more$/);
  });

  it.each(['enforce: TRUE\ncallers:\ngrants:', '{ callers, grants }'])('%j is enforced and allows nothing', (text) => {
    expect(parse(text).content).toMatchObject({ enforce: true, grants: [] });
  });

  it.each([
    [grant('to: anyone, path: /, allow: read'), []],
    ['callers: { a: { subject: A } }', ['a has no grant']],
    ['enforce: false\ncluster: [{ to: anyone, allow: operate }]', ['enforce: false', 'operate']],
  ])('%j causes the warnings %j', (text, warnings) => {
    expect(policyWarnings(parse(text))).toEqual(warnings.map((part): unknown => expect.stringContaining(part)));
  });

  it('explains which lines give a caller its rights', () => {
    const policy = parse(`callers: { a: { subject: A } }
groups: { team: [a] }
grants: [{ to: team, path: /top/a, allow: admin }]
cluster: [{ to: a, allow: observe }]`);
    const at = (path: string): string => explain(policy, 'a', path).join('\n');
    expect(at('/top/a')).toMatch(/team.*\n(?:.*yes, by line 3.*\n){3}.*\n.*observe +yes, by line 4.*\n.*operate +no$/);
    expect(['/top', '/top/a', '/other'].map((path) => at(path).includes('exists'))).toEqual([true, false, false]);
    expect([...policy.content.owners.subject.keys()]).toEqual(['A']);
  });

  it('refuses deep nesting, at a start and at a reload', async () => {
    const text = `grants:\n  ${'['.repeat(1_000_000)}`;
    const message = /^p\.yaml:2: the file has more than 100 levels of nesting, which is the limit$/;
    expect(() => parsePolicy(text, 'p.yaml')).toThrow(message);
    await expect(parsePolicyAsync(text, 'p.yaml')).rejects.toThrow(message);
  });

  it.each([
    [']', /^p\.yaml:1: invalid YAML: Unexpected flow-seq-end token in YAML document$/],
    ['---\n', /^p\.yaml:2: the file must contain one YAML document, but a second starts here$/],
  ])('stops at the first error in a file full of %j, long before the limit of tokens', (part, message) => {
    expect(() => parse(part.repeat(400_000))).toThrow(message);
  });

  it('accepts 10,000 grants, and refuses too many tokens', { tags: 'slow' }, () => {
    const grants = (count: number) =>
      `grants:\n${'  - { to: anyone, path: /a, allow: [read, write] }\n'.repeat(count)}`;
    expect(parse(grants(10_000)).content.grants).toHaveLength(10_000);
    expect(() => parse(grants(20_000))).toThrow('more than 300000 YAML tokens');
  });

  it('is read the same in turns, with other work in between', { tags: 'slow' }, async () => {
    const text = `grants:\n${'  - { to: anyone, path: /a, allow: read }\n'.repeat(300)}`;
    let turns = 0;
    let next = setImmediate(function count() {
      turns++;
      next = setImmediate(count);
    });
    const { content } = await parsePolicyAsync(text, 'p.yaml');
    clearImmediate(next);
    expect(content).toEqual(parse(text).content);
    expect(turns).toBeGreaterThan(5);
  });

  it('keeps all digits of a subject, and may be JSON', () => {
    const { owners, enforce } = parse(
      '{"enforce": false, "callers": {"7": {"subject": 110169484474386276334}}}',
    ).content;
    expect([enforce, ...owners.subject]).toEqual([false, ['110169484474386276334', '7']]);
  });

  it('gives a caller what its groups, their groups and anyone have', () => {
    const policy = parse(`callers: { a: { subject: a }, b: { subject: b } }
groups: { outer: [inner], inner: [a, outer], all: [anyone] }
grants: [{ to: outer, path: /a, allow: read }, { to: all, path: /all, allow: write }]`);
    const paths = (name: string) => policy.caller(name).grants.map(({ path }) => path);
    expect(['a', 'b', 'anyone'].map(paths)).toEqual([['/a', '/all'], ['/all'], ['/all']]);
    expect(policyWarnings(policy)).toEqual(['line 3 gives write to clients without credentials']);
  });
});

describe('grants', () => {
  it('cover their path and all below it, and show that their ancestors exist', { tags: 'slow' }, async () => {
    const paths = fc.array(fc.constantFrom('a', 'ab', 'é'), { maxLength: 4 }).map((names) => `/${names.join('/')}`);
    const covers = (top: string, path: string) => top === '/' || `${path}/`.startsWith(`${top}/`);
    const given = fc.array(fc.record({ path: paths, right: fc.constantFrom(...PATH_RIGHT_NAMES) }), { maxLength: 4 });
    const property = fc.property(given, paths, fc.boolean(), (all, path, isZooKeeper) => {
      const native = new Caller(
        'a',
        [],
        all.map((one) => ({ ...one, to: 'a', allow: [one.right], line: 1 })),
        [],
      );
      const caller = isZooKeeper ? native.asZooKeeper : native;
      const grants = all.flatMap((one): { path: string; right: string }[] => {
        if (one.right !== 'zookeeper') return [one];
        return isZooKeeper ? ['read', 'write'].map((right) => ({ path: one.path, right })) : [];
      });
      const has = (right: string) =>
        grants.some((one) => covers(one.path, path) && [right, 'admin'].includes(one.right));
      for (const right of ['read', 'write', 'admin'] as const) {
        expect(caller.mayAt(PATH_RIGHTS[right], path)).toBe(has(right));
      }
      expect(caller.mayAt(EXISTS, path)).toBe(
        has('read') || grants.some((one) => path === '/' || (one.path !== path && covers(path, one.path))),
      );
      expect(caller.meets('any grant')).toBe(grants.length > 0);
      expect(caller.meets('write somewhere')).toBe(grants.some(({ right }) => right !== 'read'));
    });
    await fc.assert(property, { numRuns: 2_000 });
  });

  it('do not cover a longer name that has the same prefix and the same hash', () => {
    const caller = parse(grant('to: anyone, path: /app, allow: read')).caller('anyone');
    expect(caller.mayAt(READ, '/apppdcdshh')).toBe(false);
  });

  it('do not cover a path without a leading slash, or an empty one that a slash follows', () => {
    const caller = parse(grant('to: anyone, path: /app, allow: read')).caller('anyone');
    expect([caller.mayAt(READ, 'xapp'), caller.may(EXISTS, Buffer.from('/app'), 0, 0)]).toEqual([false, false]);
  });

  it('tell names apart that have the same hash', () => {
    const first = grant('to: anyone, path: /pvweap, allow: read');
    expect(parse(first).caller('anyone').mayAt(READ, '/dawcpf')).toBe(false);
    const both = parse(`${first}
  - { to: anyone, path: /dawcpf, allow: write }
  - { to: anyone, path: /pvweap/below, allow: write }`).caller('anyone');
    expect(['/pvweap', '/dawcpf'].flatMap((path) => [both.mayAt(READ, path), both.mayAt(WRITE, path)])).toEqual([
      true,
      false,
      false,
      true,
    ]);
  });
});

describe('the right "zookeeper"', () => {
  const onlyZooKeeper = parse(grant('to: anyone, path: /app, allow: zookeeper'));

  it('is explained on a line of its own, and causes a note if it opens data', () => {
    expect(explain(onlyZooKeeper, 'anyone', '/app/x').slice(1, 5)).toEqual([
      '  read     no',
      '  write    no',
      '  admin    no',
      '  zookeeper yes, by line 2 (zookeeper at /app to anyone)',
    ]);
    expect(explain(onlyZooKeeper, 'anyone', '/other')).toContain('  zookeeper no');
    const mixed = parse(
      `${grant('to: anyone, path: /app, allow: zookeeper')}\n  - { to: anyone, path: /, allow: admin }`,
    );
    expect(explain(mixed, 'anyone', '/other')).toContain('  zookeeper no');
    expect(policyWarnings(onlyZooKeeper)).toEqual([
      expect.stringContaining('every znode without an ACL at or below /app'),
    ]);
    expect(policyWarnings(parse(grant('to: anyone, path: /zookeeper, allow: zookeeper')))).toEqual([]);
  });

  it('lets ACLs protect znodes beyond loopback, unless strangers have another way in', () => {
    const reachable = resolveOptions({ host: '0.0.0.0', requirePolicy: false });
    const readable = parse(grant('to: anyone, path: /app, allow: read'));
    expect(aclBypass(resolveOptions({}), undefined, '/app')).toBeUndefined();
    expect(aclBypass(reachable, onlyZooKeeper, '/app/x')).toBeUndefined();
    expect(aclBypass(reachable, readable, '/other')).toBeUndefined();
    const writable = parse(grant('to: anyone, path: /, allow: write'));
    for (const open of [undefined, parse('enforce: false'), readable, writable]) {
      expect(aclBypass(reachable, open, '/app/x')).toContain('auth.policyFile');
    }
    const anyPeer = resolveOptions({
      members: '1=a:1,2=b:1',
      host: '0.0.0.0',
      insecurePeers: true,
      requirePolicy: false,
    });
    expect(aclBypass(anyPeer, onlyZooKeeper, '/app')).toContain('peerSecretFile');
  });
});

it.each([
  ['KIND_', KIND_NEEDS],
  ['QUERY_', QUERY_NEEDS],
  ['CLASS_', CLASS_NEEDS],
])('the table of needs has a line for each %s of the wire', (prefix, table) => {
  const numbers = Object.entries({
    ...wire,
    KIND_CREATE_WITH_CONTAINERS,
    KIND_KEEPS_QUOTAS,
    KIND_PUT_WITH_TTL,
  }).flatMap(([name, value]) => (name.startsWith(prefix) && name !== 'KIND_MASK' ? [value] : []));
  expect(new Set(table.keys())).toEqual(new Set(numbers));
});
