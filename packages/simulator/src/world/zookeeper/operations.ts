// The requests of simulated ZooKeeper clients. They write only below one znode of their own.
import { OPEN_ACL, PERMISSION_ALL, PERMISSION_READ, type Acl, type Stat, type Zxid } from '@zkl/wire';
import { CREATE_FLAGS, ERROR, requests, type RawRequest } from '@zkl/zookeeper/testing';
import { textOf } from '../../shared/committed-log.ts';
import type { Seen } from '../checker-records.ts';
import type { Operation, WatchKind } from '../zookeeper-records.ts';
import type { ClientProcess } from './context.ts';
import type { Watch } from './watch-set.ts';

export const ROOT = '/zk';
/** The parent of ephemeral znodes. */
export const GROUP = `${ROOT}/group`;
const KEYS = [`${ROOT}/a`, `${ROOT}/b`, `${ROOT}/c`];
const MEMBERS = [`${GROUP}/a`, `${GROUP}/b`];
/** A znode and a parent that the SDK's clients change, so that both kinds of clients interact. */
const [NATIVE_KEY, NATIVE_PARENT] = ['/k1', '/e'];
/** The path prefix of znodes whose ACL admits only one user, whose name completes the path. */
const PRIVATE = `${ROOT}/private-`;
const CREATOR_ONLY: Acl = [{ scheme: 'auth', id: '', permissions: PERMISSION_ALL }];
/** An ACL that admits the same clients as `CREATOR_ONLY`, because none has this address. */
const CREATOR_AND_NETWORK: Acl = [...CREATOR_ONLY, { scheme: 'ip', id: '192.0.2.0/24', permissions: PERMISSION_READ }];

const { ok, noNode, noAuth, nodeExists, badVersion, invalidAcl } = ERROR;

export const PING: Operation = { kind: 'ping', what: 'ping', request: requests.ping(), errors: [ok] };
export const SYNC: Operation = { kind: 'sync', what: 'sync', request: requests.sync(), errors: [ok] };
export const CLOSE: Operation = { kind: 'close', what: 'closeSession', request: requests.closeSession(), errors: [ok] };

export function isDenied(user: string, path: string): boolean {
  return path.startsWith(PRIVATE) && path !== PRIVATE + user;
}

export function auth(user: string): Operation {
  return { kind: 'auth', what: `auth ${user}`, request: requests.auth('digest', `${user}:password`), errors: [ok] };
}

export function setWatches(lastSeen: Zxid, watches: readonly Watch<unknown>[]): Operation {
  const lists: Partial<Record<WatchKind, string[]>> = {};
  for (const { kind, path } of watches) (lists[kind] ??= []).push(path);
  const what = `setWatches ${JSON.stringify(lists)}`;
  return { kind: 'setWatches', what, request: requests.setWatches(lastSeen, lists), errors: [ok] };
}

export function addWatch(path: string, kind: 'persistent' | 'recursive'): Operation {
  return { ...read('addWatch', path, requests.addWatch(path, kind === 'recursive'), kind), errors: [ok] };
}

export function getData(path: string, watch = false): Operation<{ data: Uint8Array | null; stat: Stat }> {
  return {
    ...read('getData', path, requests.getData(path, watch), watch ? 'data' : undefined),
    seen: (value) => [seenData(path, value)],
  };
}

export function getChildren(path: string, watch = false): Operation<string[]> {
  return {
    ...read('getChildren', path, requests.getChildren(path, watch), watch ? 'child' : undefined),
    seen: (names) => [{ kind: 'children', path, names: names.toSorted() }],
  };
}

function exists(path: string, watch: boolean): Operation<Stat> {
  return {
    ...read('exists', path, requests.exists(path, watch), watch ? 'exists' : undefined),
    seen: ({ version }) => [{ kind: 'znode', path, znode: { version } }],
  };
}

function multiRead(paths: readonly string[]): Operation<{ error: number; value: unknown }[]> {
  const request = requests.multiRead(...paths.map((path) => requests.getData(path)));
  return {
    ...read('multiRead', paths.join(' '), request, undefined),
    errors: [ok],
    seen: (results) =>
      results.flatMap(({ error, value }, index): Seen[] => {
        const path = paths[index]!;
        if (error === ok) return [seenData(path, value as Parameters<typeof seenData>[1])];
        return error === noNode ? [{ kind: 'znode', path, znode: undefined }] : [];
      }),
  };
}

function read<T>(name: string, path: string, request: RawRequest<T>, watch: WatchKind | undefined): Operation<T> {
  return {
    kind: 'read',
    what: `${name} ${path}${watch ? `, ${watch} watch` : ''}`,
    request,
    path,
    watch,
    errors: [ok, noNode],
  };
}

function seenData(path: string, { data, stat }: { readonly data: Uint8Array | null; readonly stat: Stat }): Seen {
  return { kind: 'znode', path, znode: { data: textOf(data), version: stat.version } };
}

export function create(path: string, value: string, flags = 0, acl: Acl = OPEN_ACL): Operation<string> {
  return {
    kind: 'write',
    what: `create ${path} ${value}`,
    request: requests.create(path, value, { flags, acl }),
    errors: [ok, noNode, nodeExists],
    effects: [{ type: 'created', path, value }],
  };
}

export function setData(path: string, value: string, version = -1): Operation {
  return {
    kind: 'write',
    what: `setData ${path} ${value}`,
    request: requests.setData(path, value, version),
    errors: version === -1 ? [ok, noNode] : [ok, noNode, badVersion],
    effects: [{ type: 'set', path, value }],
  };
}

export function remove(path: string): Operation {
  const effects = [{ type: 'deleted', path }] as const;
  return { kind: 'write', what: `delete ${path}`, request: requests.delete(path), errors: [ok, noNode], effects };
}

function multi(...parts: Operation[]): Operation {
  return {
    kind: 'write',
    what: `multi(${parts.map(({ what }) => what).join('; ')})`,
    request: requests.multi(...parts.map(({ request }) => request)),
    errors: parts.flatMap(({ errors }) => errors),
    effects: parts.flatMap(({ effects = [] }) => effects),
  };
}

/** Draws a read, a write or a sync. */
export function drawOperation(client: ClientProcess): Operation {
  const { random } = client;
  if (random.chance(0.05)) return SYNC;
  if (random.chance(0.1)) return drawWithAcl(client);
  return random.chance(0.5) ? drawRead(client) : drawWrite(client);
}

export function drawRead({ random }: ClientProcess): Operation {
  const path = random.pick([...KEYS, ...KEYS, ...MEMBERS, GROUP, NATIVE_KEY]);
  const watch = random.chance(0.6);
  const draw = random.below(10);
  if (draw < 4) return getData(path, watch);
  if (draw < 7) return exists(path, watch);
  if (draw < 9) return getChildren(random.pick([ROOT, GROUP, GROUP, NATIVE_PARENT, path]), watch);
  return multiRead([path, random.pick(KEYS)]);
}

function drawWrite(client: ClientProcess): Operation {
  const { random } = client;
  const [key, other] = random.shuffled(KEYS) as [string, string];
  const value = client.newValue();
  const draw = random.below(12);
  if (draw < 3) return setData(random.pick([key, key, ROOT]), value);
  if (draw < 4) return setData(key, value, random.below(3));
  if (draw < 7) return create(key, value);
  if (draw < 8) return create(random.pick(MEMBERS), value, CREATE_FLAGS.ephemeral);
  if (draw < 10) return remove(random.pick([key, ...MEMBERS]));
  const second = random.pick([remove(other), create(other, client.newValue()), setData(other, client.newValue())]);
  return multi(setData(random.pick([key, ROOT]), value), second);
}

function drawWithAcl(client: ClientProcess): Operation {
  const { random, user, settings } = client;
  const own = PRIVATE + user;
  const draw = random.below(10);
  if (draw < 3) return create(own, client.newValue(), CREATE_FLAGS.persistent, CREATOR_ONLY);
  // The front end rejects an empty ACL by itself, between writes that go through the log.
  if (draw < 4) return { ...create(own, client.newValue(), CREATE_FLAGS.persistent, []), errors: [invalidAcl] };
  if (draw < 5) {
    const request = requests.setAcl(own, random.pick([CREATOR_ONLY, CREATOR_AND_NETWORK]));
    return { kind: 'write', what: `setAcl ${own}`, request, errors: [ok, noNode] };
  }
  const path = PRIVATE + userOf(random.below(settings.clients));
  const operation = random.chance(0.5) ? getData(path, path === own) : setData(path, client.newValue());
  return path === own ? operation : { ...operation, errors: [noAuth, noNode] };
}

/** The user name of the ZooKeeper client with this index. */
export function userOf(index: number): string {
  return `z${index}`;
}
