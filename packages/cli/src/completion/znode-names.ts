import type { Child, Client } from '@zkl/client-sdk';
import { joinPath } from '../framework/znode-paths.js';
import { type Candidate, commonPrefix, NAMES_MAX } from './candidate.js';

/** The highest character that a name may contain. */
const LAST_CHARACTER = '\uffef';

/**
 * Completes a znode path.
 *
 * @param directory - The shell's working directory. Without one, only absolute paths are completed.
 */
export async function znodesWith(
  prefix: string,
  directory: string | undefined,
  client: () => Promise<Client>,
  signal: AbortSignal,
): Promise<Candidate[]> {
  if (prefix === '' && (directory ?? '/') === '/') return [{ text: '/', isPartial: true }];
  if (directory === undefined && !prefix.startsWith('/')) return [];
  const head = prefix.slice(0, prefix.lastIndexOf('/') + 1);
  const start = prefix.slice(head.length);
  if (directory !== undefined && start === '..') return [{ text: `${prefix}/`, isPartial: true }];
  const parent = joinPath(directory ?? '/', `${head}.`);
  const children = await childrenWith(await client(), parent, start, signal);
  return children.map(({ name, stat }) => {
    const isPartial = (stat?.numChildren ?? 0) > 0;
    // Without `./`, a znode named `-rf` would be taken for an option.
    const dot = prefix === '' && name.startsWith('-') ? './' : '';
    return { text: `${dot}${head}${name}${isPartial ? '/' : ''}`, isPartial };
  });
}

async function childrenWith(client: Client, parent: string, start: string, signal: AbortSignal): Promise<Child[]> {
  const options = { consistency: 'local', signal } as const;
  const list = async (startAfter: string, pageSize: number): Promise<Child[]> => {
    const page = { ...options, pageSize, startAfter: startAfter || undefined, withStat: true };
    return (await client.listChildren(parent, page)).children.filter(({ name }) => name.startsWith(start));
  };
  // Children are sorted by name, so those that start with the prefix directly follow the prefix.
  // `startAfter` excludes the prefix itself, which is looked up separately.
  const path = joinPath(parent, start);
  const [itself, behind] = await Promise.all([
    /^\.{0,2}$/.test(start) ? undefined : client.exists(path, options),
    list(start, NAMES_MAX),
  ]);
  const found = [...(itself ? [{ name: start, path, stat: itself }] : []), ...behind];
  // A shell inserts the common prefix of the candidates. That of a truncated list may be too long,
  // so add the names that prove it wrong.
  for (let isTruncated = behind.length === NAMES_MAX; isTruncated;) {
    const common = found.map(({ name }) => name).reduce(commonPrefix);
    const [next] = common === start ? [] : await list(common + LAST_CHARACTER, 1);
    isTruncated = next !== undefined && !next.name.startsWith(common);
    if (next) found.push(next);
  }
  return found;
}
