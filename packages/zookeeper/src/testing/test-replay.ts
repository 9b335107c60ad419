import { DEFAULT_LIMITS, type ZnodeStateMachine } from '@zkl/state-machine';
import type { Acl, ClusterLimits, Stat } from '@zkl/wire';
import type { DataFile } from '../import/data-files.ts';
import { replayFiles, type Replayed } from '../import/replay.ts';

export const LIMITS: ClusterLimits = {
  valueBytesMax: DEFAULT_LIMITS.valueBytesMax,
  sessionsMax: DEFAULT_LIMITS.sessionsMax,
};

/** Replays snapshots and logs, each kind given in the order of its zxids. */
export function replay(files: readonly DataFile[], limits = LIMITS): Promise<Replayed> {
  const logs = files.filter(({ path }) => path.startsWith('log.'));
  return replayFiles({ snapshots: files.filter((file) => !logs.includes(file)), logs }, limits);
}

export interface DumpedZnode {
  readonly data: string | null;
  readonly stat: Stat;
  readonly acl: Acl;
}

/** Returns all znodes by their paths. */
export function dump(state: ZnodeStateMachine): Record<string, DumpedZnode> {
  const znodes: Record<string, DumpedZnode> = {};
  const paths = ['/'];
  for (const path of paths) {
    const [znode, children] = [state.get(path), state.children(path, { limit: 10_000 })];
    if (znode.kind === 'error' || children.kind === 'error') throw new Error(`cannot read ${path}`);
    znodes[path] = {
      data: znode.data && Buffer.from(znode.data).toString('hex'),
      stat: znode.stat,
      acl: state.aclOf(path)!,
    };
    paths.push(...children.children.map(({ name }) => `${path === '/' ? '' : path}/${name}`));
  }
  return znodes;
}
