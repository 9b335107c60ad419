// Scripts for which ZooKeeper and zkl must give the same responses and events.
import { OPEN_ACL, type Acl } from '@zkl/wire';
import { JuteWriter, OP, requests as r, type RawRequest } from '@zkl/zookeeper/testing';
import { digestEntry } from '../guarded.ts';
import { by, type Script, type Step } from './transcript.ts';

export const world = (permissions: number): Acl => [{ scheme: 'world', id: 'anyone', permissions }];
export const entry = (scheme: string, id: string, permissions = 31): Acl => [{ scheme, id, permissions }];

/** A request with a body that no client library would send. */
export function malformed(op: number, write: (out: JuteWriter) => unknown): RawRequest {
  const out = new JuteWriter();
  write(out);
  return r.raw(op, out.take());
}

const reads = (path: string): Step[] => [
  r.exists(path),
  r.getData(path),
  r.getChildren(path),
  r.getChildren2(path),
  r.getAcl(path),
  r.getAllChildrenNumber(path),
];

const FLAGS = [0, 1, 2, 3, 4, 5, 6, 7, -1];
const ODD_NAMES = [
  ' ',
  '...',
  '.a',
  'a.',
  'é',
  '名前',
  'a b',
  '%2F',
  '\\',
  '\u00a0',
  '\uf900',
  '\uffef',
  'x'.repeat(999),
];
const INVALID_NAMES = [
  '',
  '.',
  '..',
  'a\0',
  '\u0001',
  '\u001f',
  '\u007f',
  '\u009f',
  '\ue000',
  '\uf8ff',
  '\ufff0',
  '😀',
];
const INVALID_ACLS: readonly Acl[] = [
  [],
  entry('world', 'somebody'),
  entry('world', ''),
  entry('nothing', 'x'),
  entry('', ''),
  entry('super', ''),
  entry('auth', ''),
  entry('sasl', 'ann'),
  entry('x509', 'ann'),
  ...['user', 'user:', 'a:b:c', ''].map((id) => entry('digest', id)),
  ...['localhost', '1.2.3', '1.2.3.256', '1.2.3.4/33', '1.2.3.4/-1', '1.2.3.4/', ''].map((id) => entry('ip', id)),
  [...OPEN_ACL, ...entry('nothing', 'x')],
];

// oxfmt-ignore
export const DATA_SCRIPTS: Readonly<Record<string, Script>> = {
  'reads of a missing, a new and a changed znode': ({ top, a, ab, abc }) => [
    ...reads(a), r.create(a, 'one'), ...reads(a), r.setData(a, 'two!'), r.create2(ab), r.create(abc), ...reads(a),
    r.delete(abc), r.delete(ab), ...reads(a), r.delete(a), ...reads(top), r.create2(a), r.sync(a), r.ping(),
  ],
  'errors of writes': ({ a, b, ab, abc }) => [
    r.create(ab), r.setData(a, ''), r.delete(a), r.delete(ab), r.setAcl(a, OPEN_ACL), r.create(a), r.create(a),
    r.create(a, '', { flags: 1 }), r.create(abc), r.create(ab), r.delete(a), r.delete(a, 7),
    r.create(b, '', { flags: 1 }), ...FLAGS.map((flags) => r.create(`${b}/x`, '', { flags })),
    r.createTtl(`${b}/x`, '', 60_000),
  ],
  'null, empty, binary and large data': ({ a, b }) => [
    r.create2(a, null), r.getData(a), r.create2(b, ''), r.getData(b), r.multiRead(r.getData(a), r.getData(b)),
    ...['', null, Uint8Array.of(0, 255, 128), new Uint8Array(1_000_000)].flatMap((data) => [r.setData(a, data), r.getData(a)]),
  ],
  versions: ({ a }) => [
    r.create(a),
    ...[0, 0, 2, 1, -1, -2, 2 ** 31 - 1, -(2 ** 31)].flatMap((version) => [
      r.multi(r.check(a, version)), r.setData(a, 'x', version), r.setAcl(a, OPEN_ACL, version),
    ]),
    r.delete(a, 0), r.delete(a, -2), r.delete(a, 3),
  ],
  'every flag with every kind of create': ({ top }) => [
    ...FLAGS.flatMap((flags) => [
      r.create(`${top}/create${flags}-`, '', { flags }),
      r.create2(`${top}/create2${flags}-`, '', { flags }),
      r.createTtl(`${top}/ttl${flags}-`, '', 600_000, { flags }),
    ]),
    ...[0, 1, 4, 5, 6, 7].map((flags) => r.createContainer(`${top}/container${flags}`, '', { flags })),
    r.getChildren2(top), r.getEphemerals(top),
  ],
  'TTLs and containers': ({ a, ab, b }) => [
    ...[0, -1, 2 ** 40, 2 ** 40 - 1].map((ttlMs) => r.createTtl(a, 'x', ttlMs)), r.create(ab), ...reads(a),
    r.createContainer(b), r.create(`${b}/x`, '', { flags: 3 }), r.setData(b, 'x'), ...reads(b),
  ],
  'sequential names': ({ top, a, b }) => [
    r.create(a, '', { flags: 2 }), r.create(b), r.create(a, '', { flags: 3 }), r.delete(b),
    r.create(`${top}/`, '', { flags: 2 }), r.create(`${top}/.`, '', { flags: 2 }), r.create(`${a}0000000006`),
    r.create(a, '', { flags: 2 }), r.create(a, '', { flags: 2 }), r.create(b, '', { flags: 2 }),
    r.multi(r.create(b, '', { flags: 2 }), r.create(b, '', { flags: 2 })),
    r.multi(r.create(b, '', { flags: 2 }), r.check(b)), r.create(b, '', { flags: 2 }), r.getChildren2(top),
  ],
  'odd names': ({ top }) => [
    ...ODD_NAMES.flatMap((name) => [r.create(`${top}/${name}`, 'x'), r.getData(`${top}/${name}`)]), r.getChildren(top),
  ],
  'invalid paths': ({ top }) =>
    [...INVALID_NAMES.map((name) => `${top}/${name}`), 'relative'].flatMap((path) => [
      r.create(path), r.setData(path, ''), r.setAcl(path, OPEN_ACL), r.multi(r.check(path)),
      ...reads(path).slice(path.includes('\0') ? 1 : 0),
    ]),
  'the root and the empty path': () => [
    r.create('/'), r.delete('/'), r.delete('relative'), r.sync('relative'), r.create(''), r.delete(''), r.setData('', ''), r.setData('/', '', 9),
    r.multi(r.check('/', 0)), r.sync(''), r.getChildren('/'), r.getChildren(''), r.getAllChildrenNumber('/'),
    r.getData('/'), r.getAcl('/'), r.exists(''),
  ],
  '/zookeeper': () => [
    r.getChildren('/zookeeper'), r.getChildren('/zookeeper/quota'), r.getAllChildrenNumber('/zookeeper'),
    r.exists('/zookeeper/other'), r.create('/zookeeper'), r.create('/zookeeper/quota'), r.delete('/zookeeper'),
    r.delete('/zookeeper/config'), r.delete('/zookeeper/quota'), r.setData('/zookeeper/config', ''),
    r.getData('/zookeeper'), r.getData('/zookeeper/quota'),
  ],
  'ephemeral znodes': ({ top, a, b, c }) => [
    r.create2(a, '', { flags: 1 }), by(1, r.create2(b, '', { flags: 1 })), by(1, r.create2(c, '', { flags: 1 })),
    ...['/', '', ' ', top, b, `${top}/`, '/none', 'relative'].map((prefix) => by(1, r.getEphemerals(prefix))),
    r.setData(b, 'x'), r.delete(c), r.create(c), r.exists(b, true), r.getChildren(top, true),
    by(1, r.closeSession()), r.getChildren2(top), r.getEphemerals(),
  ],
  multi: ({ top, a, b, c, ab }) => [
    r.multi(), r.multi(r.check(top, 0)),
    r.multi(r.create(a, 'x'), r.create(ab), r.setData(a, 'y', 0), r.check(a, 1), r.delete(ab), r.setData(a, null)),
    r.multi(r.delete(a), r.create(a, '', { flags: 1 }), r.setData(a, 'z')), ...reads(a),
    r.multi(r.createContainer(b), r.delete(b), r.createTtl(b, '', 600_000), r.delete(b)), r.getChildren2(top),
    ...[
      r.create(a), r.create(ab), r.create(`${c}/x`), r.create(c, '', { acl: [] }), r.create(c, '', { flags: 9 }),
      r.create(`${top}/.`), r.delete(c), r.delete(top), r.delete(a, 5), r.setData(c, ''), r.setData(a, '', 5),
      r.check(c), r.check(a, 5), r.delete('/zookeeper'),
    ].flatMap((failing) => [r.multi(failing), r.multi(r.create(b), failing, r.delete(b)), r.multi(r.check(c), failing)]),
    r.getChildren2(top),
  ],
  multiRead: ({ top, a, b, c }) => [
    r.create(a, 'x'), r.create(c, 'x', { acl: world(30) }), r.multiRead(),
    r.multiRead(r.getData(a), r.getData(b), r.getChildren(top), r.getChildren(b), r.getData(c), r.getChildren(c)),
    r.multiRead(r.getData(a, true), r.getChildren(top, true)), r.delete(a),
  ],
  'each permission': ({ top }) =>
    [0, 1, 2, 4, 8, 16].flatMap((permissions) => {
      const [path, child] = [`${top}/${permissions}`, `${top}/${permissions}/child`];
      return [
        r.create(path), r.create(child), r.setAcl(path, world(permissions)), ...reads(path).slice(1),
        r.multi(r.check(path)), r.multi(r.check(path, 9)), r.setData(path, 'x', 9), r.setData(path, 'x'),
        r.create(child), r.create(`${path}/new`), r.create(`${path}/new`, '', { acl: [] }), r.delete(`${path}/none`),
        r.delete(child, 9), r.delete(child), r.setAcl(path, [], 9), r.setAcl(path, OPEN_ACL, 9),
        r.setAcl(path, OPEN_ACL), r.delete(path),
      ];
    }),
  'an ACL that a multi sets for its next operation': ({ a, ab }) => [
    r.multi(r.create(a, '', { acl: world(1) }), r.create(ab)), r.multi(r.create(a, '', { acl: world(4) }), r.create(ab)),
  ],
  'invalid ACLs': ({ top, a, ab }) => [
    ...INVALID_ACLS.flatMap((acl) => [r.create(a, '', { acl }), r.setAcl(top, acl)]),
    r.create(ab, '', { acl: [] }), r.create(top, '', { acl: [] }), r.setAcl(a, []), r.create(`${top}/.`, '', { acl: [] }),
  ],
  'the schemes digest and auth': ({ a, b, c }) => [
    r.whoAmI(), r.auth('digest', 'ann:secret'), r.auth('digest', 'ann:secret'), r.whoAmI(),
    r.create(a, 'x', { acl: entry('auth', 'ignored') }), r.getAcl(a), by(1, r.getData(a)), by(1, r.getAcl(a)),
    r.create(b, '', { acl: [digestEntry('ann:secret'), ...world(1), ...world(1), digestEntry('bob:a:b', 2)] }),
    r.getAcl(b), by(1, r.getAcl(b)), by(1, r.auth('digest', 'ann:wrong')), by(1, r.getData(a)), by(1, r.setData(b, '')),
    by(1, r.auth('digest', 'bob:a:b')), by(1, r.setData(b, '')), by(1, r.whoAmI()),
    by(2, r.auth('digest', 'no colon')), by(2, r.create(c, '', { acl: entry('auth', '', 17) })), by(2, r.getAcl(c)),
    async (run) => void (await run.reconnect(0)), r.getData(a), r.auth('ip', 'ignored'), r.whoAmI(),
    r.auth('nothing', 'x'), r.auth('world', 'anyone'),
  ],
  'the scheme ip': ({ top }) =>
    ['127.0.0.1', '127.0.0.2', '127.0.0.0/8', '127.9.9.9/8', '127.0.0.2/31', '0.0.0.0/0'].flatMap((id, at) => [
      r.create(`${top}/${at}`, '', { acl: entry('ip', id) }), r.getAcl(`${top}/${at}`),
    ]),
  'malformed bodies': ({ a }) => [
    ...[OP.create, OP.delete, OP.exists, OP.getData, OP.setData, OP.getChildren, OP.setAcl, OP.sync, OP.multi].map((op) => r.raw(op)),
    malformed(OP.getData, (out) => out.int(100).text(a)), malformed(OP.create, (out) => out.text(a).int(-1).int(-1).int(0)),
    malformed(OP.exists, (out) => out.text(a).bool(false).text('extra')),
    malformed(OP.create, (out) => out.text(a).int(-1).int(1).int(31).text('auth').int(-1).int(0)),
    malformed(OP.addWatch, (out) => out.text(a).int(2)), r.removeWatches(a, 9),
    r.multi(r.setAcl(a, OPEN_ACL)), r.multi(r.getData(a)), r.multiRead(r.exists(a)),
  ],
  reconfig: () => [malformed(OP.reconfig, (out) => out.int(-1).text('9').int(-1).long(-1))],
};
