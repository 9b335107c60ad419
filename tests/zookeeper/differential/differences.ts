// Every known difference between ZooKeeper 3.8.0 and zkl, in the order of "What differs" in
// docs/from-zookeeper.md.
import { OPEN_ACL } from '@zkl/wire';
import { OP, requests as r } from '@zkl/zookeeper/testing';
import { sendWord } from '../harness.ts';
import { entry, malformed, world } from './scripts.ts';
import { by, type Script } from './transcript.ts';
import { connectWith } from './watch-scripts.ts';

/** A script of ZooKeeper requests, and how its last steps end on ZooKeeper and on zkl. */
interface Shown {
  readonly script: Script;
  readonly zookeeper: readonly string[];
  readonly zkl: readonly string[];
}

/** The file and title of the test for a difference that two standalone servers cannot show. */
interface TestedElsewhere {
  readonly test: readonly [file: string, name: string];
}

const CLOSED = 'no response; closed';
const session = (which: string, timeoutMs: number): string => `${which} session, ${timeoutMs} ms, 16 + 1 bytes`;

/** The known differences. Each has a row in the table of docs/from-zookeeper.md. */
export const DIFFERENCES: Readonly<Record<string, Shown | TestedElsewhere>> = {
  'the leader fails': {
    test: [
      'tests/zookeeper/cluster.ci.test.ts',
      'ZooKeeper clients of the other servers do not notice the loss of the leader',
    ],
  },
  'session timeouts': {
    script: () => [1, 1_000_000].map((timeoutMs) => (run) => connectWith(run, { timeoutMs })),
    zookeeper: [session('new', 4_000), session('new', 40_000)],
    zkl: [session('new', 500), session('new', 120_000)],
  },
  'a session is resumed with another timeout': {
    script: () => [
      async (run) => {
        const { client, connected } = await run.connection(1);
        return (await Promise.all([connectWith(run, { ...connected, timeoutMs: 10_000 }), client.closed]))[0];
      },
    ],
    zookeeper: [`${session('same', 10_000)}; 1: closed`],
    zkl: [`${session('same', 40_000)}; 1: closed`],
  },
  'a session is resumed with a wrong password': {
    script: () => [
      async (run) => connectWith(run, { ...(await run.connection(1)).connected, password: new Uint8Array(16) }),
    ],
    zookeeper: [`${session('no', 0)}; 1: closed`],
    zkl: [session('no', 0)],
  },
  '`sync`': {
    test: ['tests/zookeeper/cluster.ci.test.ts', 'neither confirms a ZooKeeper sync nor reports a session as expired'],
  },
  'TTL znodes and empty containers': {
    test: [
      'tests/zookeeper/server.ci.test.ts',
      'TTL znodes and empty containers of ZooKeeper clients are deleted without extra options',
    ],
  },
  'a value just over 1 MiB': {
    script: ({ top }) => [r.setData(top, new Uint8Array(1_048_577))],
    zookeeper: [CLOSED],
    zkl: ['badArguments'],
  },
  'a path over 16,000 bytes': {
    script: ({ top }) => [r.create2(`${top}/${'x'.repeat(16_000)}`, '', { flags: 1 })],
    zookeeper: [`ok {~/${'x'.repeat(16_000)} stat}`],
    zkl: ['badArguments'],
  },
  'an invalid path, such as `/a//b`': {
    script: ({ top }) => [r.create(`${top}//b`), r.delete(`${top}/.`), r.exists(`${top}/\0`)],
    zookeeper: ['noNode', 'noNode', 'badArguments'],
    zkl: ['badArguments', 'badArguments', 'noNode'],
  },
  'a read with a null path': {
    script: () => [malformed(OP.exists, (out) => out.int(-1).bool(false))],
    zookeeper: ['marshallingError'],
    zkl: ['ok 68 bytes'],
  },
  '`/zookeeper` and below': {
    script: () => [
      r.multi(r.create('/zookeeper/quota/a'), r.delete('/zookeeper/quota/a')),
      r.multi(r.check('/zookeeper')),
      r.delete('/zookeeper/none'),
      r.getAcl('/zookeeper'),
    ],
    zookeeper: ['ok [create /zookeeper/quota/a, delete]', 'ok [check]', 'noNode', 'ok {[{31 world anyone}] stat}'],
    zkl: ['ok [noAuth, runtimeInconsistency]', 'ok [badArguments]', 'badArguments', 'ok {[{1 world anyone}] stat}'],
  },
  '`exists` without READ': {
    script: ({ top }) => [r.setAcl(top, world(30)), r.exists(top)],
    zookeeper: ['ok stat'],
    zkl: ['noAuth'],
  },
  'ACL entries': {
    script: ({ a, b, c }) => [
      r.create(a, '', { acl: world(63) }),
      r.getAcl(a),
      r.create(b, '', { acl: entry('ip', '::1') }),
      r.create(c, '', { acl: entry('x509', 'CN=ann') }),
      r.setAcl(a, [...OPEN_ACL, ...Array.from({ length: 256 }, (_, at) => entry('digest', `${at}:x`)).flat()]),
    ],
    zookeeper: ['ok {[{63 world anyone}] stat}', 'invalidAcl', 'invalidAcl', 'ok stat'],
    zkl: ['ok {[{31 world anyone}] stat}', 'ok ~/b', 'ok ~/c', 'invalidAcl'],
  },
  'an ACL that another protocol could bypass': {
    test: ['packages/zookeeper/src/operations/auth-ids.test.ts', 'if it is invalid or would protect nothing'],
  },
  'watches of several kinds on one path': {
    script: ({ top, a }) => [r.addWatch(top, true), r.getData(top, true), r.create(a)],
    zookeeper: ['ok ~/a'],
    zkl: ['created ~/a; ok ~/a'],
  },
  'removing a persistent watch': {
    script: ({ top }) => [r.addWatch(top), r.removeWatches(top, 2), r.removeWatches(top, 4)],
    zookeeper: ['ok', 'marshallingError'],
    zkl: ['noWatcher', 'ok'],
  },
  '`checkWatches`': {
    script: ({ top }) => [r.getData(top, true), by(1, r.checkWatches(top, 2))],
    zookeeper: ['1: ok'],
    zkl: ['1: noWatcher'],
  },
  '`create2` in a multi': {
    script: ({ a }) => [r.multi(r.create2(a))],
    zookeeper: ['ok [create ~/a]'],
    zkl: ['ok [create2 {~/a stat}]'],
  },
  'a very large multi': {
    test: ['packages/state-machine/src/writes/guarded-writes.test.ts', 'at most 262,144 entries'],
  },
  'a sequential container': {
    script: ({ a }) => [r.createContainer(a, '', { flags: 2 })],
    zookeeper: ['ok {~/a0000000000 stat}'],
    zkl: ['badArguments'],
  },
  'a SASL request': {
    script: () => [{ ...malformed(OP.sasl, (out) => out.int(0)), read: (body) => body.buffer() }],
    zookeeper: ['ok null'],
    zkl: ['authFailed; closed'],
  },
  'an unknown operation': {
    script: () => [r.raw(999)],
    zookeeper: ['unimplemented; closed'],
    zkl: ['unimplemented'],
  },
  '`check` outside a multi': {
    // The read that follows each step is answered, so the response to the check will never come.
    script: ({ top }) => [async (run) => void (await run.connection(0)).client.send(r.check(top))],
    zookeeper: [''],
    zkl: ['unimplemented'],
  },
  'four-letter words': {
    script: () => [
      async ({ cleanup, address }) => (await sendWord(cleanup, address, 'stat')).includes('queued='),
      async ({ cleanup, address }) => (await sendWord(cleanup, address, 'wchs')).includes('Total watches'),
    ],
    zookeeper: ['true', 'true'],
    zkl: ['false', 'false'],
  },
};
