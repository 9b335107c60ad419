import type { ChangeType, WatchRecord } from './record.ts';
import { parentOf } from './tree-model.ts';

type Opened = WatchRecord & { readonly event: 'opened' };

/** Whether a path is in a watch's scope. */
export function isInScope({ path, scope }: Pick<Opened, 'path' | 'scope'>, other: string): boolean {
  if (!other.startsWith('/')) return false;
  if (other === path) return true;
  if (scope === 'node') return false;
  if (scope === 'children') return parentOf(other) === path && other !== '/';
  return path === '/' || other.startsWith(`${path}/`);
}

/**
 * Whether a watch delivers a change. A watch of children reports the creation and deletion of the
 * parent, but not changes of the parent's data.
 */
export function isDelivered(opened: Pick<Opened, 'path' | 'scope'>, path: string, type: ChangeType): boolean {
  const isOwnSet = opened.scope === 'children' && path === opened.path && type === 'set';
  return !isOwnSet && isInScope(opened, path);
}
