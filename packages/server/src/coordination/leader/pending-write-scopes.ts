/**
 * A *scope* names znodes that a pending write may create or delete, as a key for a set. It is a
 * path, a subtree, or the sequential children of a znode. No valid path looks like the other two.
 */

/** Each ancestor costs a lookup, and a path may have 2,048 of them. */
const DEPTH_MAX = 32;

/** Is listed with each subtree, so that no ancestors are looked up while there is none. */
const ANY_SUBTREE = '';

/** The scopes of a znode and all its descendants. */
export function subtreeScopes(path: string): string[] {
  return [ANY_SUBTREE, `${path}/`];
}

/** The scope of every name that a sequential create with this path can get. */
export function sequenceScope(path: string): string {
  return `${path.slice(0, path.lastIndexOf('/'))}\0`;
}

/** The ancestors of a path, the root first. Undefined if there are too many to look at. */
export function ancestorsOf(path: string): string[] | undefined {
  const ancestors: string[] = [];
  for (let at = path.indexOf('/'); at >= 0; at = path.indexOf('/', at + 1))
    if (ancestors.push(path.slice(0, Math.max(1, at))) > DEPTH_MAX) return undefined;
  return ancestors;
}

/** Whether a path is certainly in none of the scopes. */
export function isOutside(scopes: ReadonlySet<string>, path: string): boolean {
  // A sequence number has ten digits, or a sign and at least nine after an overflow.
  if (scopes.has(path) || (/\d{9}$/.test(path.slice(-9)) && scopes.has(sequenceScope(path)))) return false;
  if (!scopes.has(ANY_SUBTREE)) return true;
  const ancestors = ancestorsOf(path);
  return ancestors !== undefined && ![...ancestors, path].some((each) => scopes.has(`${each}/`));
}
