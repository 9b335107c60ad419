import type { Mirror, MirrorNode } from '../../base/api/mirror.ts';

/** The children of a mirror's root among `paths`, by name. A deleted child has no znode. */
export function childrenAmong(mirror: Mirror, paths?: readonly string[]): [string, MirrorNode | undefined][] {
  const prefix = `${mirror.path}/`;
  const names = paths?.map((path) => path.slice(prefix.length)) ?? mirror.children(mirror.path);
  return names.filter((name) => name !== '' && !name.includes('/')).map((name) => [name, mirror.get(prefix + name)]);
}

/** Adds or replaces an item of a list that is sorted by name. Without an item, removes the name. */
export function putSorted<T extends { readonly name: string }>(list: T[], name: string, item: T | undefined): void {
  let at = 0;
  for (let end = list.length; at < end;) {
    const middle = (at + end) >> 1;
    if (list[middle]!.name < name) at = middle + 1;
    else end = middle;
  }
  list.splice(at, list[at]?.name === name ? 1 : 0, ...(item === undefined ? [] : [item]));
}
