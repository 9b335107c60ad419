// Scripts of watches and connections for which ZooKeeper and zkl must behave alike.
import { OPEN_ACL, ZXID_ZERO } from '@zkl/wire';
import { requests as r, type ConnectOptions, type RawRequest, type WatchLists } from '@zkl/zookeeper/testing';
import { tryConnect } from '../harness.ts';
import { world } from './scripts.ts';
import { by, type Paths, type Run, type Script, type Step } from './transcript.ts';

type Arm = (path: string) => RawRequest;
const WATCHES: Readonly<Record<string, Arm>> = {
  exists: (path) => r.exists(path, true),
  getData: (path) => r.getData(path, true),
  getChildren: (path) => r.getChildren(path, true),
  getChildren2: (path) => r.getChildren2(path, true),
  'a persistent watch': (path) => r.addWatch(path),
  'a recursive watch': (path) => r.addWatch(path, true),
};

// oxfmt-ignore
const changes = ({ a, b, ab, abc }: Paths): RawRequest[] => [
  r.create(a), r.setData(a, 'x'), r.setData(a, 'x', 9), r.setAcl(a, OPEN_ACL), r.create(b), r.create(`${a}x`),
  r.create(ab), r.setData(ab, 'x'), r.create(abc), r.delete(abc), r.delete(ab), r.multi(r.setData(a, ''), r.check(ab)),
  r.multi(r.setData(a, ''), r.create(ab), r.setData(a, ''), r.delete(ab)), r.delete(a),
];

/** Resumes the first session, and restores its watches as of the last zxid that it has seen. */
const resumeWith = (lists: WatchLists, missed: readonly RawRequest[]): Step => {
  return async (run) => {
    const { lastZxid } = (await run.connection(0)).client;
    const { client } = await run.reconnect(0);
    for (const write of missed) await (await run.connection(1)).client.call(write);
    await client.send(r.setWatches(lastZxid, lists));
  };
};

/** Sends a connect request, and returns what a client would learn from the response. */
export async function connectWith({ cleanup, address }: Run, options: ConnectOptions): Promise<string> {
  const { connected } = await tryConnect(cleanup, address, { timeoutMs: 30_000, ...options });
  if (connected === undefined) return 'no response';
  const { timeoutMs, session, password, hasReadOnlyField } = connected;
  const which = [ZXID_ZERO, options.session].findIndex((id) => JSON.stringify(id) === JSON.stringify(session));
  const sizes = `${password.length}${hasReadOnlyField ? ' + 1' : ''} bytes`;
  return `${['new', 'no', 'same'][which + 1]} session, ${timeoutMs} ms, ${sizes}`;
}

const scriptsOf = ([name, arm]: [string, Arm]): [string, Script][] => [
  [`${name}, set once`, (paths) => [arm(paths.a), ...changes(paths).map((write) => by(1, write))]],
  [`${name}, set before each change`, (paths) => changes(paths).flatMap((write) => [arm(paths.a), write])],
  [
    `${name}, checked and removed`,
    ({ a, ab }) => [
      r.create(a),
      ...(name.startsWith('a ') ? [3] : [1, 2, 3]).flatMap((type) => [
        ...[arm(a), r.checkWatches(a, type), by(1, r.removeWatches(a, type)), r.removeWatches(a, type)],
        ...[r.checkWatches(a, 3), r.setData(a, ''), r.create(ab), r.delete(ab), r.removeWatches(a, 3)],
      ]),
    ],
  ],
];

// oxfmt-ignore
export const WATCH_SCRIPTS: Readonly<Record<string, Script>> = {
  ...Object.fromEntries(Object.entries(WATCHES).flatMap(scriptsOf)),
  'one event for several watches': ({ top, a, ab }) => [
    r.create(a), r.exists(a, true), r.getData(a, true), r.getChildren(a, true), r.delete(a),
    r.addWatch('/', true), r.addWatch(top, true), r.addWatch(a), r.create(a), r.getData(ab, true), r.create(ab),
    r.getData(ab, true), r.getChildren(ab, true), r.delete(ab),
  ],
  'events need READ': ({ top, a, ab }) => [
    by(1, r.addWatch(top, true)), by(2, r.addWatch(a)), r.create(a, '', { acl: world(30) }), r.setData(a, ''),
    r.create(ab), r.delete(ab), r.setAcl(a, OPEN_ACL), r.getData(a, true), r.getChildren(a, true),
    r.create(ab, '', { acl: world(30) }), r.delete(ab), r.setAcl(a, world(30)), r.setData(a, ''), r.setAcl(a, OPEN_ACL),
    r.setData(a, ''), r.setAcl(a, world(30)), r.delete(a),
  ],
  setWatches: ({ top, a, b, c }) => [
    r.create(a), r.create(b),
    resumeWith({ data: [a, b], exists: [c], child: [top, a] }, []), r.setData(a, ''), r.create(c), r.delete(a),
    resumeWith({ data: [b, c], exists: [a], child: [top, b] }, [r.setData(b, ''), r.create(a)]), r.delete(b), r.delete(c),
    resumeWith({ data: [a, b], exists: [top], child: [a, b] }, [r.delete(a), r.create(a)]), r.delete(a),
  ],
  setWatches2: ({ a, b, ab }) => [
    r.create(a), resumeWith({ data: [a], persistent: [b], recursive: [ab] }, [r.setData(a, ''), r.create(b)]),
    r.create(ab), r.create(`${ab}/x`), r.create(`${b}/x`), r.setData(b, ''), r.setData(b, ''),
  ],
  'watches end with their connection, ephemeral znodes do not': ({ a }) => [
    r.create(a, '', { flags: 1 }), r.getData(a, true), async (run) => void (await run.reconnect(0)), r.setData(a, ''),
    r.getEphemerals(),
  ],
  'connect requests': () => [
    (run) => connectWith(run, {}),
    (run) => connectWith(run, { hasReadOnlyField: false }),
    (run) => connectWith(run, { timeoutMs: 4_001, password: new Uint8Array(0) }),
    (run) => connectWith(run, { session: { epoch: 0, counter: 1 } }),
    (run) => connectWith(run, { session: { epoch: 0x7000_0000, counter: 1 }, hasReadOnlyField: false }),
    (run) => connectWith(run, { lastSeen: { epoch: 1_000, counter: 1 } }),
  ],
  'a session that moves, and then is closed': () => [
    async (run) => {
      const { client, connected } = await run.connection(1);
      const moved = await connectWith(run, connected);
      await client.closed;
      return moved;
    },
    async (run) => {
      const { client, connected } = await run.connection(1);
      await client.call(r.closeSession());
      return connectWith(run, connected);
    },
  ],
  'pipelined requests with any xid': ({ a }) => [
    async (run) => {
      const { client } = await run.connection(0);
      const sent: RawRequest[] = [r.exists(a, true), r.create(a), r.getData(a, true), r.setData(a, 'x'), r.sync(a), r.getData(a), r.delete(a)];
      const responses = await Promise.all(sent.map((request, at) => client.send(request, [0, 2 ** 31 - 1, -(2 ** 31), 7][at % 4])));
      return responses.map(({ xid }) => xid);
    },
  ],
};
