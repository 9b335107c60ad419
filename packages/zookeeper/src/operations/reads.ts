// The requests that read znodes. Each needs the caller's grant, and then the znode's ACL.
import type { ReadSteps } from '@zkl/state-machine';
import {
  PERMISSION_ADMIN,
  PERMISSION_READ,
  QUERY_CHILDREN,
  QUERY_EXISTS,
  QUERY_GET,
  utf8Length,
  type Acl,
  type SingleReply,
  type Stat,
} from '@zkl/wire';
import { JuteError, type JuteReader, type JuteWriter } from '../jute.ts';
import { ERROR, OP } from '../protocol.ts';
import { WATCH } from '../watches/watch-index.ts';
import { digestUser } from './auth-ids.ts';
import type { ClientContext, Read, Response } from './client-context.ts';
import { errorNumber } from './error-numbers.ts';
import { readMultiHeader, writeMultiEnd, writeMultiError, writeMultiHeader } from './multi-frames.ts';
import { isLarge, Preload, type ReadPart } from './preload-large-read.ts';
import { isSystemPath, SYSTEM_ACL, SYSTEM_NAME, SYSTEM_ZNODES, systemZnode, visibleStat } from '../system-znodes.ts';
import { decodeWatchRequest } from './watch-requests.ts';

const NO_DATA = new Uint8Array(0);

/** A znode that the client may read. */
interface Found {
  readonly stat: Stat;
  readonly acl: Acl;
  /** Undefined for a system znode. */
  readonly reply: SingleReply | undefined;
}

/** Decodes a read or a watch request. Returns undefined for others. Throws `JuteError`. */
export function decodeRead(op: number, body: JuteReader): Read | undefined {
  switch (op) {
    case OP.exists:
    case OP.getData: {
      const path = readPath(body);
      const watch = body.bool();
      return { path, isScan: false, run: (client) => (op === OP.exists ? exists : getData)(client, path, watch) };
    }
    case OP.getChildren:
    case OP.getChildren2: {
      const path = readPath(body);
      const watch = body.bool();
      const respond = (client: ClientContext, preload?: Preload): Response =>
        getChildren(client, path, watch, op === OP.getChildren2, preload);
      return preloaded([{ op, path }], respond);
    }
    case OP.getAcl: {
      const path = readPath(body);
      return { path, isScan: false, run: (client) => getAcl(client, path) };
    }
    case OP.getAllChildrenNumber: {
      const path = readPath(body);
      return { path, isScan: true, isLarge: () => true, run: (client) => countDescendants(client, path) };
    }
    case OP.getEphemerals: {
      const path = body.text();
      return { path, isScan: true, run: (client) => getEphemerals(client, path) };
    }
    case OP.whoAmI:
      return { path: undefined, isScan: false, run: whoAmI };
    case OP.multiRead:
      return decodeMultiRead(body);
    default:
      return decodeWatchRequest(op, body);
  }
}

/** A read that loads its parts in steps before it responds, if they are large. */
function preloaded(parts: readonly ReadPart[], respond: (client: ClientContext, preload?: Preload) => Response): Read {
  function* inSteps(client: ClientContext): ReadSteps<Response> {
    const preload = new Preload(client);
    yield* preload.load(parts, parts.length > 1 ? (part) => readPart(client, part) : undefined);
    return respond(client, preload);
  }
  return {
    path: parts[0]?.path,
    isScan: true,
    parts: parts.length,
    isLarge: (client) => isLarge(client, parts),
    run: (client) => (isLarge(client, parts) ? inSteps(client) : respond(client)),
  };
}

/** In ZooKeeper's tree, the empty path is a second name of the root. */
function readPath(body: JuteReader): string {
  return body.text() || '/';
}

function find(
  client: ClientContext,
  query: number,
  path: string,
  permissions = PERMISSION_READ,
  pageSize?: number,
): Found | number {
  if (isSystemPath(path)) {
    const znode = systemZnode(path);
    return znode === undefined ? ERROR.noNode : { stat: znode.stat, acl: SYSTEM_ACL, reply: undefined };
  }
  const { link } = client;
  const acl = link.aclOf(path);
  const isAllowed = acl !== undefined && client.auth.allows(acl, permissions);
  // A denied read is still checked against the grants and audited, but must not load anything.
  const reply = link.read({
    query: acl === undefined || isAllowed ? query : QUERY_EXISTS,
    path,
    startAfter: '',
    pageSize,
  });
  // ZooKeeper does not validate the path of a read, and finds no znode at an invalid one.
  if (reply.kind === 'refused' && reply.code === 'BAD_ARGUMENTS') return ERROR.noNode;
  if (reply.kind === 'refused') return errorNumber(reply.code) ?? ERROR.systemError;
  if (!('stat' in reply) || reply.stat === undefined) return ERROR.noNode;
  return isAllowed ? { stat: visibleStat(path, reply.stat, link), acl, reply } : ERROR.noAuth;
}

function exists(client: ClientContext, path: string, watch: boolean): Response {
  const found = find(client, QUERY_EXISTS, path);
  if (typeof found === 'number' && found !== ERROR.noNode) return found;
  if (watch && !client.watches.add(client, path, WATCH.data)) return ERROR.systemError;
  return typeof found === 'number' ? found : (out) => out.stat(found.stat);
}

function getData(client: ClientContext, path: string, watch: boolean): Response {
  const found = find(client, QUERY_GET, path);
  if (typeof found === 'number') return found;
  if (watch && !client.watches.add(client, path, WATCH.data)) return ERROR.systemError;
  return (out) => out.buffer(found.reply?.kind === 'node' ? found.reply.data : NO_DATA).stat(found.stat);
}

function getChildren(
  client: ClientContext,
  path: string,
  watch: boolean,
  withStat: boolean,
  preload?: Preload,
): Response {
  const listing = preload?.listingOf(path);
  const found = find(client, QUERY_CHILDREN, path, PERMISSION_READ, listing && 1);
  if (typeof found === 'number') return found;
  let writeNames: ((out: JuteWriter) => JuteWriter) | undefined;
  if (listing === undefined) {
    const names = found.reply === undefined ? systemZnode(path)?.children : allNames(client, path, found.reply);
    writeNames = names && ((out) => out.texts(names));
  } else if (listing.bytes <= client.responseBytesMax) {
    const lacksSystem = path === '/' && client.link.aclOf(`/${SYSTEM_NAME}`) === undefined;
    writeNames = (out) => listing.write(out, lacksSystem ? [SYSTEM_NAME] : []);
  }
  if (writeNames === undefined || (watch && !client.watches.add(client, path, WATCH.child))) return ERROR.systemError;
  return withStat ? (out) => writeNames(out).stat(found.stat) : writeNames;
}

/** Reads all pages from the same state. Returns undefined if the names exceed the size limit. */
function allNames(client: ClientContext, path: string, firstPage: SingleReply): string[] | undefined {
  const names: string[] = [];
  let bytes = 0;
  for (let page = firstPage; page.kind === 'children';) {
    for (const { name } of page.children) {
      names.push(name);
      bytes += 4 + utf8Length(name);
    }
    if (bytes > client.responseBytesMax) break;
    if (!page.more) return path === '/' && !names.includes(SYSTEM_NAME) ? [...names, SYSTEM_NAME] : names;
    page = client.link.read({ query: QUERY_CHILDREN, path, startAfter: names.at(-1)! });
  }
  return undefined;
}

function getAcl(client: ClientContext, path: string): Response {
  const found = find(client, QUERY_GET, path, PERMISSION_READ | PERMISSION_ADMIN);
  if (typeof found === 'number') return found;
  const showsHashes = client.auth.allows(found.acl, PERMISSION_ADMIN);
  return (out) => {
    out.int(found.acl.length);
    for (const { permissions, scheme, id } of found.acl) {
      out.int(permissions).text(scheme);
      out.text(scheme === 'digest' && !showsHashes ? `${digestUser(id)}:x` : id);
    }
    out.stat(found.stat);
  };
}

function* countDescendants(client: ClientContext, path: string): ReadSteps<Response> {
  const found = find(client, QUERY_EXISTS, path);
  if (typeof found === 'number') return found;
  if (found.reply === undefined) return (out) => out.int(found.stat.numChildren);
  const reply = yield* client.link.count(path);
  if (reply.kind === 'refused' && reply.code === 'NO_NODE') return ERROR.noNode;
  if (reply.kind === 'count') return (out) => out.int(reply.count + (path === '/' ? SYSTEM_ZNODES : 0));
  return reply.kind === 'refused' && reply.code === 'NO_AUTH' ? ERROR.noAuth : ERROR.systemError;
}

function getEphemerals({ link, responseBytesMax }: ClientContext, prefix: string): Response {
  const start = ['', '/'].includes(prefix.trim()) ? '' : prefix;
  const paths = link.ephemerals().filter((path) => path.startsWith(start) && link.maySee(path, false));
  const bytes = paths.reduce((sum, path) => sum + 4 + utf8Length(path), 0);
  return bytes > responseBytesMax ? ERROR.systemError : (out) => out.texts(paths);
}

function whoAmI({ auth }: ClientContext): Response {
  return (out) => {
    out.int(auth.own.length);
    for (const { scheme, id } of auth.own) out.text(scheme).text(scheme === 'digest' ? digestUser(id) : id);
  };
}

function decodeMultiRead(body: JuteReader): Read {
  const parts: ReadPart[] = [];
  for (let op = readMultiHeader(body); op !== undefined; op = readMultiHeader(body)) {
    if (op !== OP.getData && op !== OP.getChildren) throw new JuteError(`a multiRead has the operation ${op}`);
    parts.push({ op, path: readPath(body) });
    // ZooKeeper ignores the watch flag here.
    body.bool();
  }
  return preloaded(parts, (client, preload) => (out) => {
    const end = out.length + client.responseBytesMax;
    // A listing that is too large adds no bytes, so the size limit alone would not limit the work.
    let isFull = false;
    out.reserve(Math.min(preload?.bytes ?? 0, client.responseBytesMax * 2));
    for (let index = 0; index < parts.length; index++) {
      const part = parts[index]!;
      const response: Response = isFull
        ? ERROR.systemError
        : (preload?.responseAt(index) ?? readPart(client, part, preload));
      if (typeof response === 'number') writeMultiError(response, out);
      else response(writeMultiHeader(part.op, out));
      isFull = response === ERROR.systemError || out.length > end;
    }
    writeMultiEnd(out);
  });
}

function readPart(client: ClientContext, { op, path }: ReadPart, preload?: Preload): Response {
  return op === OP.getData ? getData(client, path, false) : getChildren(client, path, false, false, preload);
}
