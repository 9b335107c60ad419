import { readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import type { Client, Child } from '@zkl/client-sdk';
import { joinSignals, onAbort } from '@zkl/client-sdk/internal/signals';
import type { ValueType } from '../framework/command.ts';
import { joinPath } from '../framework/arguments/znode-paths.ts';
import { escapeName } from '../output/format-value.ts';
import { type Candidate, COMPLETION_TIMEOUT_MS, NAMES_MAX, commonPrefix } from './candidate.ts';
import type { WordRole } from './word-role.ts';

/** Where the values of arguments come from. */
export interface Sources {
  /** Called only if the word needs the cluster. */
  readonly client: () => Promise<Client>;
  /** The working directory of zkl's own shell; undefined for the other shells. */
  readonly directory?: string | undefined;
  /** Expands `~` and the like in the name of a local directory. Default: no expansion. */
  readonly expand?: (directory: string) => string;
}

/**
 * Completes a word, for zkl's own shell and for bash, zsh and fish. It only reads, and never
 * throws: if the cluster does not respond in time, no paths or server ids are offered.
 */
export async function findCandidates(role: WordRole, prefix: string, sources: Sources): Promise<Candidate[]> {
  const { words, type, head } = role;
  using limit = joinSignals([], COMPLETION_TIMEOUT_MS);
  const values = await Promise.race([
    valuesOf(type, prefix.slice(head.length), sources, limit.signal).catch(() => []),
    new Promise<Candidate[]>((resolve) => void onAbort(limit.signal, () => resolve([]))),
  ]);
  return [...words, ...values.map((value) => ({ ...value, text: head + value.text }))]
    .filter(({ text }) => text.startsWith(prefix))
    // Shells print candidates as they are, so a control character would reach the terminal.
    .filter(({ text }) => escapeName(text) === text);
}

/** The kind of local file that a type stands for, if any. */
export function localType(type: ValueType): 'file' | 'directory' | undefined {
  if (type === 'directory') return type;
  return type === 'file' || type === 'program' ? 'file' : undefined;
}

async function valuesOf(type: ValueType, prefix: string, sources: Sources, signal: AbortSignal): Promise<Candidate[]> {
  if (typeof type === 'object') return type.oneOf.map((text) => ({ text }));
  const local = localType(type);
  if (local) return filesWith(prefix, local, sources.expand);
  if (type === 'znode' || type === 'unresolvedZnode')
    return znodesWith(prefix, sources.directory, sources.client, signal);
  if (type !== 'server') return [];
  const { members } = await (await sources.client()).cluster.members({ signal });
  return members.map(({ serverId }) => ({ text: String(serverId) }));
}

/**
 * Completes the name of a local file or directory.
 *
 * @param expand - Expands what the user's shell would expand in the directory part, such as `~`.
 */
async function filesWith(
  prefix: string,
  type: 'file' | 'directory',
  expand = (directory: string): string => directory,
): Promise<Candidate[]> {
  const head = prefix.slice(0, prefix.lastIndexOf('/') + 1);
  const start = prefix.slice(head.length);
  if (start === '..') return [{ text: `${prefix}/`, isPartial: true }];
  const directory = expand(head) || '.';
  const entries = (await readdir(directory, { withFileTypes: true }).catch(() => []))
    .filter(({ name }) => name.startsWith(start) && (start !== '' || !name.startsWith('.')))
    .filter((entry) => type === 'file' || !entry.isFile())
    .sort((a, b) => (a.name < b.name ? -1 : 1));
  // Keeping the last name preserves the common prefix, which the shell inserts.
  entries.splice(NAMES_MAX, entries.length - NAMES_MAX - 1);
  const found = await Promise.all(
    entries.map(async ({ name }) => {
      const isPartial = (await stat(join(directory, name)).catch(() => undefined))?.isDirectory() ?? false;
      const dot = prefix === '' && name.startsWith('-') ? './' : '';
      return { text: `${dot}${head}${name}${isPartial ? '/' : ''}`, isPartial };
    }),
  );
  return found.filter(({ isPartial }) => isPartial || type === 'file');
}

/** The highest character that a name may contain. */
const LAST_CHARACTER = '\uffef';

/**
 * Completes a znode path.
 *
 * @param directory - The shell's working directory. Without one, only absolute paths are completed.
 */
async function znodesWith(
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
