/**
 * Gives the files that a run writes virtual times. With real ones, a lock file or a cache entry
 * would be years in the future, and so never stale. The times on the disk are not changed.
 */
import fs, { type BigIntStats, type Stats } from 'node:fs';
import type { FileHandle } from 'node:fs/promises';
import { noteRealValue } from './unsimulated-values.ts';
import { context, running, type ScheduledProcess, type Scheduler } from './scheduler.ts';
import { siteOf } from './trace.ts';
import { mapResult, wrap, type Wrapper } from './wrap-builtins.ts';

type Times = Record<'atime' | 'mtime' | 'ctime' | 'birthtime', number>;

const { statSync, fstatSync } = fs;
/** The files of each run by inode, so that the times follow a rename. */
const written = new WeakMap<Scheduler, Map<string, Times>>();
const findOwner = (): ScheduledProcess | undefined => running() ?? context.getStore()?.serving?.world;
const inodeOf = ({ dev, ino }: Stats | BigIntStats): string => `${Number(dev)}:${Number(ino)}`;

function statOf(file: unknown): Stats | undefined {
  const { fd = file } = Object(file) as Partial<FileHandle>;
  try {
    return typeof fd === 'number' ? fstatSync(fd) : statSync(file as string);
  } catch {
    // It was closed or deleted in the meantime.
    return undefined;
  }
}

type Change = 'creates' | 'modifies' | 'setsTimes';

function onChange(owner: ScheduledProcess, file: unknown, change: Change): void {
  const stats = statOf(file);
  if (stats === undefined) return;
  const files = written.getOrInsertComputed(owner.scheduler, () => new Map<string, Times>());
  const nowMs = owner.wallMs();
  // A new file may have the inode of a deleted one.
  const birthtime = change === 'creates' ? nowMs : (files.get(inodeOf(stats))?.birthtime ?? nowMs);
  const [atime, mtime] = change === 'setsTimes' ? [stats.atimeMs, stats.mtimeMs] : [nowMs, nowMs];
  files.set(inodeOf(stats), { atime: Math.round(atime), mtime: Math.round(mtime), ctime: nowMs, birthtime });
}

/** Wraps a function whose argument number `at` is the file. A method's file is its handle. */
const changing =
  (change: Change, at = 0): Wrapper =>
  (owner, real, values, self) => {
    const file = 'fd' in Object(self) ? self : values[at];
    const isNew = typeof file !== 'number' && statOf(file) === undefined;
    if (change === 'creates' && !isNew) return real(...values);
    return mapResult(real, values, (result) => (onChange(owner, file, isNew ? 'creates' : change), result));
  };

const reading: Wrapper = (owner, real, values) => {
  const site = siteOf(reading, 6);
  return mapResult(real, values, (stats: Stats | BigIntStats | undefined) => {
    if (stats === undefined) return stats;
    const times = written.get(owner.scheduler)?.get(inodeOf(stats));
    if (times === undefined && owner !== owner.scheduler.world)
      noteRealValue(owner, 'the times of a file that the run has not written', site);
    for (const [name, ms] of Object.entries(times ?? {})) {
      Object.assign(stats, { [name]: new Date(ms), [`${name}Ms`]: ms });
      if ('mtimeNs' in stats)
        Object.assign(stats, { [`${name}Ms`]: BigInt(ms), [`${name}Ns`]: BigInt(ms) * 1_000_000n });
      if (`${name}Instant` in stats) {
        const value = (new Date(ms) as { toTemporalInstant?(): unknown }).toTemporalInstant?.();
        Object.defineProperty(stats, `${name}Instant`, { value, configurable: true });
      }
    }
    return stats;
  });
};

const opening: Wrapper = (owner, real, values, self) => {
  const { O_CREAT, O_TRUNC } = fs.constants;
  const [, flags] = values;
  const has = (letter: string, bit: number): boolean =>
    typeof flags === 'string' ? flags.includes(letter) : typeof flags === 'number' && (flags & bit) !== 0;
  if (has('w', O_TRUNC)) return changing('modifies')(owner, real, values, self);
  return has('a', O_CREAT) ? changing('creates')(owner, real, values, self) : real(...values);
};

function wrapFileFunctions<T extends object>(object: T): T {
  const install = (names: string[], wrapper: Wrapper): void =>
    wrap(object, [...names, ...names.map((name) => `${name}Sync`)], wrapper, findOwner);
  install(['writeFile', 'appendFile', 'write', 'writev', 'truncate', 'ftruncate'], changing('modifies'));
  install(['copyFile'], changing('modifies', 1));
  install(['mkdir'], changing('creates'));
  install(['utimes', 'futimes'], changing('setsTimes'));
  install(['open'], opening);
  install(['stat', 'lstat', 'fstat'], reading);
  return object;
}

export function installFileTimes(): void {
  wrapFileFunctions(fs);
  wrapFileFunctions(fs.promises);
  // The class of file handles is not exported.
  wrap(fs.promises, ['open'], (_, real, values) => mapResult<FileHandle>(real, values, wrapFileFunctions), findOwner);
}
