import {
  QUERY_CHILDREN,
  QUERY_EXISTS,
  QUERY_GET,
  QUERY_REGISTER,
  WITH_STAT,
  ZXID_ZERO,
  type Command,
  type ErrorCode,
  type OperationReader,
  type Reply,
  type Stat,
  type Zxid,
} from '@zkl/wire';

interface TestNode {
  data: Uint8Array | null;
  czxid: Zxid;
  mzxid: Zxid;
  version: number;
  creations: number;
}

/**
 * A tree of znodes and the register, in memory: as much of the rules of a cluster as a client can
 * be tried on.
 */
export class TestTree {
  readonly nodes = new Map<string, TestNode>([['/', newNode(null, ZXID_ZERO)]]);
  #register: { readonly value: Uint8Array; readonly version: number; readonly mzxid: Zxid } | undefined;

  /** Does a write that was ordered at `zxid`, by this leader. */
  execute(command: Command, zxid: Zxid, leader: number): Reply {
    const { nodes } = this;
    switch (command.kind) {
      case 'create': {
        const parent = nodes.get(command.path.slice(0, command.path.lastIndexOf('/')) || '/');
        if (parent === undefined) return failed('NO_NODE', command.path, zxid);
        const isSequential = command.mode === 'persistentSequential';
        const path = isSequential ? command.path + String(parent.creations).padStart(10, '0') : command.path;
        if (nodes.has(path)) return failed('NODE_EXISTS', path, zxid);
        parent.creations += 1;
        const node = newNode(command.data, zxid);
        nodes.set(path, node);
        return { kind: 'created', zxid, path, stat: statOf(node), created: true };
      }
      case 'set': {
        const node = nodes.get(command.path);
        if (node === undefined) return failed('NO_NODE', command.path, zxid);
        const { expectedVersion } = command;
        if (expectedVersion !== -1 && expectedVersion !== node.version)
          return failed('BAD_VERSION', command.path, zxid);
        node.data = command.data;
        node.version += 1;
        node.mzxid = zxid;
        return { kind: 'set', zxid, stat: statOf(node) };
      }
      case 'delete':
        return nodes.delete(command.path) ? { kind: 'deleted', zxid } : failed('NO_NODE', command.path, zxid);
      case 'registerWrite': {
        const version = (this.#register?.version ?? 0) + 1;
        this.#register = { value: command.value, version, mzxid: zxid };
        return { kind: 'registerWritten', zxid, version };
      }
      case 'registerGuess': {
        const { value, version = 0 } = this.#register ?? {};
        const matched = value !== undefined && Buffer.compare(value, command.value) === 0;
        return { kind: 'guessed', zxid, matched, version, leader };
      }
      default:
        throw new Error(`The servers of these tests know no ${command.kind}`);
    }
  }

  /** Answers a read. */
  answer(read: Pick<OperationReader, 'query' | 'path' | 'startAfter' | 'pageSize' | 'flags'>, zxid: Zxid): Reply {
    const { query, path, startAfter, pageSize, flags } = read;
    if (query === QUERY_REGISTER) {
      const { value, version = 0, mzxid = ZXID_ZERO } = this.#register ?? {};
      return { kind: 'register', zxid, value, version, mzxid, guesses: 0, hits: 0 };
    }
    const node = this.nodes.get(path);
    if (query === QUERY_EXISTS) return { kind: 'exists', zxid, stat: node && statOf(node) };
    if (node === undefined) return failed('NO_NODE', path, zxid);
    if (query === QUERY_GET) return { kind: 'node', zxid, data: node.data, stat: statOf(node) };
    if (query !== QUERY_CHILDREN) throw new Error(`The servers of these tests know no query ${query}`);
    const prefix = path === '/' ? '/' : `${path}/`;
    const names = [...this.nodes.keys()]
      .filter((each) => each.length > prefix.length && each.startsWith(prefix))
      .map((each) => each.slice(prefix.length))
      .filter((name) => !name.includes('/') && name > startAfter)
      .sort();
    const page = names.slice(0, pageSize === 0 ? 1_000 : pageSize);
    const children = page.map((name) => ({
      name,
      data: undefined,
      stat: (flags & WITH_STAT) === 0 ? undefined : statOf(this.nodes.get(prefix + name)!),
    }));
    return { kind: 'children', zxid, children, more: names.length > page.length, stat: statOf(node) };
  }
}

/** What the log says of a write that has no effect, or a read of a znode that is not there. */
function failed(code: ErrorCode, path: string, zxid: Zxid): Reply {
  return { kind: 'error', code, path, zxid };
}

function newNode(data: Uint8Array | null, zxid: Zxid): TestNode {
  return { data: data === null ? null : data.slice(), czxid: zxid, mzxid: zxid, version: 0, creations: 0 };
}

function statOf({ czxid, mzxid, version, data }: TestNode): Stat {
  return {
    czxid,
    mzxid,
    ctimeMs: 1,
    mtimeMs: 1,
    version,
    cversion: 0,
    aversion: 0,
    ephemeralOwner: ZXID_ZERO,
    dataLength: data?.byteLength ?? 0,
    numChildren: 0,
    pzxid: czxid,
  };
}
