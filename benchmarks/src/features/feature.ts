import type { Client } from '@zkl/client-sdk';
import type { Cleanup } from '../cleanup.ts';
import type { Callers, Sdk } from './callers.ts';

/** The value of every znode. */
export const VALUE = 'v'.repeat(256);
/** The value that a measured write stores. */
export const NEW_VALUE = 'w'.repeat(256);
export const NEW_BYTES = Buffer.from(NEW_VALUE);
export const HOUR_MS = 3_600_000;

/** What one measurement works on. */
export interface Scene {
  readonly sdk: Sdk;
  /** Prepares the input and checks the effect, outside the measured time. */
  readonly admin: Client;
  /** The units of work. */
  readonly size: number;
  /** A new znode. */
  readonly root: string;
  /** One path below `root` for each unit. */
  readonly paths: readonly string[];
  /** The first of them. */
  readonly path: string;
  /** An empty directory. */
  readonly directory: string;
  readonly cleanup: Cleanup;
  /** The zxid after which a preparation has changed its znodes. */
  zxid: bigint;
  /** Makes a call for each path, as the feature's shape says. False if one returns false. */
  readonly each: (call: (path: string, index: number) => Promise<unknown>) => Promise<boolean>;
}

/** The measured work. It resolves to false if a result is wrong, and to true if it has checked. */
type Ways = { readonly [K in keyof Callers]?: (caller: Callers[K], scene: Scene) => Promise<unknown> };

/** A row of the table. */
export interface Feature extends Ways {
  readonly name: string;
  /**
   * What the units are: calls that are all in flight, steps of which each must wait for the
   * previous one, or the items of one call. For the first two, `zkl` runs one command.
   */
  readonly shape: 'concurrent' | 'serial' | 'bulk';
  /** The usual number of units. Default: 100 concurrent calls, 10 steps, or 1,000 items. */
  readonly size?: number;
  /** The plain writes and reads that one unit cannot do without. */
  readonly work: readonly [writes: number, reads: number];
  readonly prepare?: (scene: Scene) => Promise<unknown>;
  /** Whether the work has had its effect. */
  readonly check?: (scene: Scene) => Promise<boolean>;
}

/** Creates znodes in transactions of 1,000. Parents must come first. */
async function createAll({ admin }: Scene, paths: readonly string[]): Promise<void> {
  for (let start = 0; start < paths.length; start += 1_000) {
    const transaction = admin.transaction();
    for (const path of paths.slice(start, start + 1_000)) transaction.create(path, VALUE);
    await transaction.commit();
  }
}

export const createChildren = (scene: Scene): Promise<void> => createAll(scene, scene.paths);

/** Creates a subtree of `size` znodes at `path`, in which a parent has ten children. */
export function createTree(scene: Scene): Promise<void> {
  const pathOf = (index: number): string =>
    index === 0 ? scene.path : `${pathOf(Math.floor((index - 1) / 10))}/n${index}`;
  return createAll(scene, [...scene.paths.keys()].map(pathOf));
}

/** Creates the children, and then gives each the new value. */
export async function changeChildren(scene: Scene): Promise<void> {
  await createChildren(scene);
  scene.zxid = (await scene.admin.get(scene.path)).zxid;
  for (let start = 0; start < scene.size; start += 1_000) {
    await Promise.all(scene.paths.slice(start, start + 1_000).map((path) => scene.admin.set(path, NEW_VALUE)));
  }
}

/** Counts items until there are `countMax`, or until they end. */
export async function countOf<T>(items: AsyncIterable<T>, countMax = Infinity, weigh = (_: T) => 1): Promise<number> {
  let count = 0;
  for await (const item of items) if ((count += weigh(item)) >= countMax) break;
  return count;
}

/** A check that `root` has a child with this value for each unit. */
export function childrenHave(value: string): (scene: Scene) => Promise<boolean> {
  return async ({ admin, root, size }) => {
    const children = admin.children(root, { withData: true });
    return (await countOf(children, Infinity, ({ data }) => Number(textOf(data) === value))) === size;
  };
}

export const hasNoChildren = async ({ admin, root }: Scene): Promise<boolean> =>
  (await admin.get(root)).stat.numChildren === 0;

export const textOf = (data: Uint8Array | null | undefined): string => Buffer.from(data ?? []).toString();
export const hexOf = (zxid: bigint): string => `0x${zxid.toString(16)}`;
export const linesOf = (text: string): number => text.trim().split('\n').length;
