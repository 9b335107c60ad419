export const childOf = (parent: string, name: string): string => `${parent === '/' ? '' : parent}/${name}`;
export const parentOf = (path: string): string => path.slice(0, path.lastIndexOf('/')) || '/';
export const nameOf = (path: string): string => path.slice(path.lastIndexOf('/') + 1);

/** True if `path` is `root` or one of its descendants. */
export const isWithin = (path: string, root: string): boolean =>
  root === '/' || path === root || path.startsWith(`${root}/`);
