import { attemptsOfRead, replacedError } from '../../transport/errors/call-failure.ts';
import type { Caller } from '../../engine/caller.ts';
import { decodeText } from '../../engine/codec/znode-data.ts';
import { onlyKnown } from '../../base/options/validate.ts';
import { joinSignals, type JoinedSignal } from '../../base/signals/join-signals.ts';
import { onAbort } from '../../base/signals/on-abort.ts';
import type { Mirror, MirrorChange, MirrorNode, MirrorOptions } from '../../base/api/mirror.ts';
import type { ChangeEvent, SnapshotNode, WatchStep } from '../../base/api/watch.ts';
import { toCodec, type Codec } from '../typed-znode/codec.ts';
import { decodeStep, type Decoded } from './mirror-values.ts';
import { ZklWatch } from './zkl-watch.ts';
import { isZklError } from '../../base/api/zkl-error.ts';
import type { Diagnostics } from '../../engine/shared/background-diagnostics.ts';
import { Listeners } from '../../engine/shared/listeners.ts';
import { outsideTasks } from '../../engine/work/async-task-context.ts';

/** {@link Calls.mirror} */
export async function openMirror(caller: Caller, path: string, options: MirrorOptions): Promise<Mirror> {
  onlyKnown('mirror', options, ['signal', 'schema']);
  const { schema } = options as { readonly schema?: Codec<unknown> };
  const mirror = new WatchedMirror(caller, path, options.signal, schema === undefined ? undefined : toCodec(schema));
  try {
    await mirror.standing;
    await mirror.reached(0n);
  } catch (error) {
    await mirror.close();
    throw error;
  }
  return mirror;
}

interface Waiting {
  readonly zxid: bigint;
  readonly resolve: () => void;
  readonly reject: (error: unknown) => void;
}

class WatchedMirror implements Mirror {
  readonly path: string;
  readonly #nodes = new Map<string, MirrorNode>();
  readonly #childrenOf = new Map<string, Set<string>>();
  readonly #listeners: Listeners<[MirrorChange]>;
  readonly #diagnostics: Diagnostics;
  readonly #waiting = new Set<Waiting>();
  readonly #closing = new AbortController();
  readonly #ending: JoinedSignal;
  readonly #ended = new AbortController();
  readonly #watch: ZklWatch;
  readonly #following: Promise<void>;
  /** Resolves when a server has registered the watch, and rejects on timeout. */
  readonly standing: Promise<unknown>;
  #zxid: bigint | undefined;

  constructor(caller: Caller, path: string, signal: AbortSignal | undefined, codec: Codec<unknown> | undefined) {
    this.path = path;
    this.#diagnostics = caller.clusterAccess.options.diagnostics;
    this.#listeners = new Listeners(this.#diagnostics, 'onChange', path);
    this.#ending = joinSignals([signal, this.#closing.signal]);
    const options = { scope: 'subtree', snapshot: true, data: true, stat: true, signal: this.#ending.signal } as const;
    const watch = (this.#watch = new ZklWatch(caller, path, options));
    this.#following = outsideTasks(() => this.#follow(watch, codec));
    this.standing = watch.ready();
  }

  get zxid(): bigint {
    return this.#zxid ?? 0n;
  }

  get isCurrent(): boolean {
    return this.#watch.isCurrent;
  }

  get size(): number {
    return this.#nodes.size;
  }

  get signal(): AbortSignal {
    return this.#ended.signal;
  }

  get(path: string): MirrorNode | undefined {
    return this.#nodes.get(path);
  }

  children(path: string): readonly string[] {
    return [...(this.#childrenOf.get(path) ?? [])].sort();
  }

  nodes(): Iterable<MirrorNode> {
    return this.#nodes.values();
  }

  async reached(zxid: bigint): Promise<void> {
    if (this.#zxid !== undefined && this.#zxid >= zxid) return;
    if (this.#ended.signal.aborted) throw this.#ended.signal.reason;
    await new Promise<void>((resolve, reject) => {
      this.#waiting.add({ zxid, resolve, reject });
    });
  }

  onChange(callback: (change: MirrorChange) => void): () => void {
    return this.#listeners.add(callback);
  }

  async close(): Promise<void> {
    this.#closing.abort();
    await this.#following;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  async #follow(watch: ZklWatch, codec: Codec<unknown> | undefined): Promise<void> {
    try {
      for await (const step of watch.steps()) {
        // Decode first, so that the changes of a step still appear together.
        const values = codec && (await this.#unlessEnding(decodeStep(step, this, codec, this.#diagnostics)));
        if (codec !== undefined && values === undefined) break;
        this.#apply(step, values);
      }
      this.#end(watch.endedBy);
    } catch (error) {
      this.#end(error);
      // Before the first state, `mirror()` rejects. A session reports its own expiry.
      if (this.#zxid === undefined || isZklError(error, 'SESSION_EXPIRED')) return;
      const { path } = this;
      this.#diagnostics.report(
        { event: 'recipe_failed', path, err: error },
        `The view of ${path} is no longer updated`,
      );
    }
  }

  /** An asynchronous schema must not delay `close`. */
  #unlessEnding<T>(work: Promise<T>): Promise<T | undefined> {
    return new Promise((resolve, reject) => {
      void work.then(resolve, reject).finally(onAbort(this.#ending.signal, () => resolve(undefined)));
    });
  }

  #end(error: unknown): void {
    this.#ending.release();
    this.#ended.abort(error);
    for (const { reject } of this.#waiting) reject(error);
    this.#waiting.clear();
  }

  #apply(step: WatchStep, values: ReadonlyMap<object, Decoded> | undefined): void {
    let paths: readonly string[] = [];
    if (step.kind === 'events') paths = step.events.map((event) => this.#change(event, values?.get(event)));
    else if (step.kind === 'reset') {
      const before = new Map(this.#nodes);
      this.#nodes.clear();
      this.#childrenOf.clear();
      for (const node of step.reset.nodes) this.#put(node, values?.get(node));
      const all = new Set([...before.keys(), ...this.#nodes.keys()]);
      // Znodes from a different cluster UUID may have the same mzxid by chance.
      const isOfOther = step.reset.reason === 'otherHistory';
      paths = [...all].filter(
        (path) => isOfOther || before.get(path)?.stat.mzxid !== this.#nodes.get(path)?.stat.mzxid,
      );
      if (isOfOther) this.#giveUpWaiting(step.zxid);
    }
    this.#zxid = step.zxid;
    if (paths.length > 0) this.#listeners.emit({ zxid: step.zxid, paths });
    for (const waiting of this.#waiting) {
      if (waiting.zxid > step.zxid) continue;
      this.#waiting.delete(waiting);
      waiting.resolve();
    }
  }

  /** Rejects waiters for later zxids, which refer to the data of the old cluster UUID. */
  #giveUpWaiting(zxid: bigint): void {
    for (const waiting of this.#waiting) {
      if (waiting.zxid <= zxid) continue;
      this.#waiting.delete(waiting);
      waiting.reject(replacedError(attemptsOfRead(this.path)));
    }
  }

  #change(event: ChangeEvent, decoded: Decoded | undefined): string {
    const { type, path } = event;
    if (type !== 'deleted') this.#put(event as SnapshotNode, decoded);
    else if (this.#nodes.delete(path)) {
      const { parent, name } = split(path);
      const names = this.#childrenOf.get(parent);
      names?.delete(name);
      if (names?.size === 0) this.#childrenOf.delete(parent);
    }
    return path;
  }

  #put({ path, data = null, stat }: SnapshotNode, decoded: Decoded | undefined): void {
    this.#nodes.set(path, { path, data, stat, text: () => decodeText(data), ...decoded });
    if (path === this.path || path === '/') return;
    const { parent, name } = split(path);
    const names = this.#childrenOf.get(parent);
    if (names === undefined) this.#childrenOf.set(parent, new Set([name]));
    else names.add(name);
  }
}

function split(path: string): { readonly parent: string; readonly name: string } {
  const at = path.lastIndexOf('/');
  return { parent: at === 0 ? '/' : path.slice(0, at), name: path.slice(at + 1) };
}
