import { NoNodeError, type Client, type WatchEvent } from '@zkl/client-sdk/web';
import * as fc from 'fast-check';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { childOf, nameOf, parentOf } from '../znode-paths.ts';
import { TreeModel } from './tree-model.ts';

type Change = Extract<WatchEvent, { path: string }>;

/** A tree with a change history. `beforeRead` can change it between the pages of a list. */
class FakeServer {
  readonly paths = new Set(['/']);
  readonly watches = new Set<(event: WatchEvent) => void>();
  readonly #changes: Change[] = [];
  beforeRead = (): void => undefined;

  toggle(path: string): void {
    const type = this.paths.delete(path) ? 'deleted' : 'created';
    if (type === 'created') this.paths.add(path);
    this.#changes.push({ type, path, zxid: BigInt(this.#changes.length + 1), text: () => '' });
    for (const deliver of this.watches) deliver(this.#changes.at(-1)!);
  }

  childrenOf(parent: string): string[] {
    return [...this.paths]
      .filter((path) => path !== '/' && parentOf(path) === parent)
      .map(nameOf)
      .sort();
  }

  /** Like a real server, it may return fewer children than requested. */
  #page(path: string, { startAfter = '', pageSize = 0 }) {
    const all = this.childrenOf(path);
    const rest = all.filter((name) => name > startAfter);
    const children = rest.slice(0, Math.min(pageSize, 2)).map((name) => ({ name }));
    return { children, more: rest.length > children.length, stat: { numChildren: all.length } };
  }

  model(roots: string[], namesMax: number): TreeModel {
    const error = new NoNodeError({ code: 'NO_NODE', message: '', outcome: 'rejected' });
    const client = {
      multiRead: ([list, { exists }]: [{ children: string; pageSize: number }, { exists: string }]) => {
        const first = this.paths.has(list.children)
          ? { kind: 'children', page: this.#page(list.children, list) }
          : { kind: 'failed', error };
        const start = { kind: 'exists', stat: this.paths.has(exists) ? {} : undefined };
        return Promise.resolve({ answers: [first, start], zxid: BigInt(this.#changes.length) });
      },
      listChildren: (path: string, options: { pageSize: number }) => {
        this.beforeRead();
        return Promise.resolve(this.#page(path, options));
      },
    } as unknown as Client;
    return new TreeModel(roots, {
      namesMax,
      onChange: () => undefined,
      repeat(step) {
        const stop = new AbortController();
        const run = (): void => void (stop.signal.aborted || step(client, stop.signal).then(() => setTimeout(run, 10)));
        setTimeout(run);
        return () => stop.abort();
      },
      watch: (_client, parent, { from, signal }, onEvent) => {
        const deliver = (event: WatchEvent): void => {
          if (event.type === 'reset' || parentOf(event.path) === parent) onEvent(event);
        };
        this.#changes.slice(Number(from)).forEach(deliver);
        this.watches.add(deliver);
        return new Promise((resolve) =>
          signal.addEventListener('abort', () => resolve(void this.watches.delete(deliver))),
        );
      },
    });
  }
}

const settle = () => vi.advanceTimersByTimeAsync(1_000);

function serverWith(...paths: string[]): FakeServer {
  const server = new FakeServer();
  for (const path of paths) server.toggle(path);
  return server;
}

describe('TreeModel', () => {
  beforeEach(() => void vi.useFakeTimers());
  afterEach(() => void vi.useRealTimers());

  it('lists what exists, although children change between its pages', async () => {
    const paths = fc.array(
      fc.constantFrom(...'abcdefghij').map((name) => childOf('/', name)),
      { minLength: 6 },
    );
    await fc.assert(
      fc.property(paths, paths, async (initial, later) => {
        const server = serverWith(...new Set(initial));
        const pending = [...later];
        server.beforeRead = () => pending.splice(0, 3).forEach((path) => server.toggle(path));
        const model = server.model(['/'], 100);
        const list = model.expand('/');
        await settle();
        expect(list).toMatchObject({ isLoading: false, range: { to: undefined, names: server.childrenOf('/') } });
        model.collapse('/');
      }),
      { numRuns: 40 },
    );
  });

  it('moves the range of a long list to a path, and expands only ancestors that exist', async () => {
    const server = serverWith('/top', ...[...'abcdefgh'].map((name) => `/top/${name}`), '/top/f/x');
    const model = server.model(['/top'], 3);
    for (let round = 0; round < 10 && !model.reveal('/top/f/missing/deeper'); round++) await settle();
    expect([...model.lists.keys()]).toEqual(['/top', '/top/f']);
    expect(model.lists.get('/top')!.range).toEqual({ from: 'f', to: undefined, names: ['f', 'g', 'h'] });
    expect(['/top/..', '/top/\n', '/elsewhere/a'].map((path) => model.reveal(path))).toEqual([true, true, true]);
    expect(model.lists.get('/top')!.range.from).toBe('f');
  });

  it('closes the watches of a deleted znode, and follows a root that is created later', async () => {
    const server = serverWith();
    const model = server.model(['/top'], 100);
    model.expand('/top');
    await settle();
    for (const path of ['/top', '/top/a']) server.toggle(path);
    await settle();
    model.expand('/top/a');
    await settle();
    expect(server.watches.size).toBe(2);
    server.toggle('/top/a');
    await settle();
    expect([server.watches.size, ...model.lists.keys()]).toEqual([1, '/top']);
  });

  it('loads a list again after a gap', async () => {
    const server = serverWith('/a');
    const list = server.model(['/'], 100).expand('/');
    await settle();
    server.paths.add('/unreported');
    for (const deliver of server.watches) deliver({ type: 'reset', reason: 'tooSlow', zxid: 1n, nodes: [] });
    expect(list).toMatchObject({ isLoading: true, range: { names: ['a'] } });
    await settle();
    expect(list).toMatchObject({ isLoading: false, range: { names: ['a', 'unreported'] } });
  });
});
