// The requests of ZooKeeper's protocol as a client encodes them, with decoders for the responses.
import { OPEN_ACL, type Acl, type AuthId, type Stat, type Zxid } from '@zkl/wire';
import { JuteError, type JuteReader, type JuteWriter } from '../jute.ts';
import { OP, XID } from '../protocol.ts';

/** A request whose successful response decodes to `T`. */
export interface RawRequest<T = unknown> {
  readonly op: number;
  /** Set for the requests that clients send with a fixed xid. */
  readonly xid?: number;
  write(out: JuteWriter): unknown;
  read(body: JuteReader): T;
}

/** The flags of a create. */
export const CREATE_FLAGS = {
  persistent: 0,
  ephemeral: 1,
  sequential: 2,
  ephemeralSequential: 3,
  container: 4,
  ttl: 5,
  ttlSequential: 6,
} as const;

/** The types of `checkWatches` and `removeWatches`. */
export const WATCHER_TYPE = { child: 1, data: 2, any: 3, persistent: 4, recursive: 5 } as const;

/** The defaults are a persistent znode and the open ACL. */
export interface CreateOptions {
  readonly flags?: number;
  readonly acl?: Acl;
}

/** The paths of `setWatches`. The last two lists make it a `setWatches2`. */
export type WatchLists = Partial<Record<'data' | 'exists' | 'child' | 'persistent' | 'recursive', readonly string[]>>;

/** The result of one operation of a multi. `op` is -1 for all operations of a failed multi. */
export interface MultiResult {
  readonly op: number;
  readonly error: number;
  readonly value: unknown;
}

type Data = string | Uint8Array | null;
type Created = { readonly path: string; readonly stat: Stat };

const bytesOf = (data: Data): Uint8Array | null => (typeof data === 'string' ? Buffer.from(data) : data);
const nothing = (): undefined => undefined;
const readStat = (body: JuteReader): Stat => body.stat();
const readText = (body: JuteReader): string => body.text();
const readTexts = (body: JuteReader): string[] => body.vector(readText);
const readCreated = (body: JuteReader): Created => ({ path: body.text(), stat: body.stat() });
const readAuthId = (body: JuteReader): AuthId => ({ scheme: body.text(), id: body.text() });
const readData = (body: JuteReader) => ({ data: body.buffer(), stat: body.stat() });

function request<T>(op: number, write: RawRequest['write'], read: (body: JuteReader) => T): RawRequest<T> {
  return { op, write, read };
}

export function writeAcl(out: JuteWriter, acl: Acl): JuteWriter {
  out.int(acl.length);
  for (const { permissions, scheme, id } of acl) out.int(permissions).text(scheme).text(id);
  return out;
}

function writeCreate(out: JuteWriter, path: string, data: Data, options: CreateOptions): JuteWriter {
  return writeAcl(out.text(path).buffer(bytesOf(data)), options.acl ?? OPEN_ACL).int(options.flags ?? 0);
}

const RESULT_READERS: ReadonlyMap<number, (body: JuteReader) => unknown> = new Map<number, RawRequest['read']>([
  [OP.create, readText],
  [OP.create2, readCreated],
  [OP.delete, nothing],
  [OP.check, nothing],
  [OP.setData, readStat],
  [OP.getData, readData],
  [OP.getChildren, readTexts],
  [OP.error, (body) => void body.int()],
]);

function multiOf(op: number, parts: readonly RawRequest[]): RawRequest<MultiResult[]> {
  const write = (out: JuteWriter): void => {
    for (const part of parts) part.write(out.int(part.op).bool(false).int(-1));
    out.int(-1).bool(true).int(-1);
  };
  return request(op, write, (body) => {
    const results: MultiResult[] = [];
    for (;;) {
      const [resultOp, isDone, error] = [body.int(), body.bool(), body.int()];
      if (isDone) return results;
      const read = RESULT_READERS.get(resultOp);
      if (read === undefined) throw new JuteError(`a multi has a result of the operation ${resultOp}`);
      results.push({ op: resultOp, error, value: read(body) });
    }
  });
}

/** Builds each request of the protocol. Pass the result to `RawClient.send`. */
export const requests = {
  create: (path: string, data: Data = '', options: CreateOptions = {}) =>
    request(OP.create, (out) => writeCreate(out, path, data, options), readText),
  create2: (path: string, data: Data = '', options: CreateOptions = {}) =>
    request(OP.create2, (out) => writeCreate(out, path, data, options), readCreated),
  createContainer: (path: string, data: Data = '', options: CreateOptions = {}) =>
    request(OP.createContainer, (out) => writeCreate(out, path, data, { flags: 4, ...options }), readCreated),
  createTtl: (path: string, data: Data, ttlMs: number, options: CreateOptions = {}) =>
    request(OP.createTtl, (out) => writeCreate(out, path, data, { flags: 5, ...options }).long(ttlMs), readCreated),
  delete: (path: string, version = -1) => request(OP.delete, (out) => out.text(path).int(version), nothing),
  setData: (path: string, data: Data, version = -1) =>
    request(OP.setData, (out) => out.text(path).buffer(bytesOf(data)).int(version), readStat),
  setAcl: (path: string, acl: Acl, version = -1) =>
    request(OP.setAcl, (out) => writeAcl(out.text(path), acl).int(version), readStat),
  check: (path: string, version = -1) => request(OP.check, (out) => out.text(path).int(version), nothing),
  multi: (...parts: RawRequest[]) => multiOf(OP.multi, parts),
  multiRead: (...parts: RawRequest[]) => multiOf(OP.multiRead, parts),
  exists: (path: string, watch = false) => request(OP.exists, (out) => out.text(path).bool(watch), readStat),
  getData: (path: string, watch = false) => request(OP.getData, (out) => out.text(path).bool(watch), readData),
  getChildren: (path: string, watch = false) => request(OP.getChildren, (out) => out.text(path).bool(watch), readTexts),
  getChildren2: (path: string, watch = false) =>
    request(
      OP.getChildren2,
      (out) => out.text(path).bool(watch),
      (body) => ({ children: readTexts(body), stat: body.stat() }),
    ),
  getAcl: (path: string) =>
    request(
      OP.getAcl,
      (out) => out.text(path),
      (body) => ({ acl: body.vector(() => ({ permissions: body.int(), ...readAuthId(body) })), stat: body.stat() }),
    ),
  getEphemerals: (prefix = '/') => request(OP.getEphemerals, (out) => out.text(prefix), readTexts),
  getAllChildrenNumber: (path: string) =>
    request(
      OP.getAllChildrenNumber,
      (out) => out.text(path),
      (body) => body.int(),
    ),
  whoAmI: () => request(OP.whoAmI, nothing, (body) => body.vector(readAuthId)),
  sync: (path = '/') => request(OP.sync, (out) => out.text(path), readText),
  addWatch: (path: string, recursive = false) =>
    request(
      OP.addWatch,
      (out) => out.text(path).int(recursive ? 1 : 0),
      (body) => body.int(),
    ),
  checkWatches: (path: string, type: number) => request(OP.checkWatches, (out) => out.text(path).int(type), nothing),
  removeWatches: (path: string, type: number) => request(OP.removeWatches, (out) => out.text(path).int(type), nothing),
  setWatches: (lastSeen: Zxid, lists: WatchLists): RawRequest<undefined> => {
    const { data = [], exists = [], child = [], persistent, recursive } = lists;
    const isSecond = (persistent ?? recursive) !== undefined;
    const write = (out: JuteWriter): void => {
      out.zxid(lastSeen).texts(data).texts(exists).texts(child);
      if (isSecond) out.texts(persistent ?? []).texts(recursive ?? []);
    };
    return { op: isSecond ? OP.setWatches2 : OP.setWatches, xid: XID.setWatches, write, read: nothing };
  },
  auth: (scheme: string, credentials: string): RawRequest<undefined> => ({
    op: OP.auth,
    xid: XID.auth,
    write: (out) => out.int(0).text(scheme).text(credentials),
    read: nothing,
  }),
  ping: (): RawRequest<undefined> => ({ op: OP.ping, xid: XID.ping, write: nothing, read: nothing }),
  closeSession: () => request(OP.closeSession, nothing, nothing),
  /** Any operation code with any body. The value of the response is its undecoded body. */
  raw: (op: number, bytes: Uint8Array = new Uint8Array(0)) =>
    request(
      op,
      (out) => out.raw(bytes),
      (body) => body.bytes.subarray(body.skip(body.left), body.at),
    ),
};
