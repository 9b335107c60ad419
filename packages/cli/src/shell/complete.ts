import type { Client } from '@zkl/client-sdk';
import type { CommandSpec } from '../commands/command.js';
import { quoteWord, splitWords, type Word } from './split-words.js';

/** Limits on the number of completions and on the request time, so that Tab never hangs. */
const NAMES_MAX = 200;
const ASK_TIMEOUT_MS = 1_000;

/** The result for readline: the candidates, and the suffix of the line that they replace. */
export type Completion = [candidates: string[], replaced: string];

/**
 * Completes the last word of a line: a command name, an option, or a path or server id fetched from
 * the cluster. If the cluster does not respond, no paths or ids are offered.
 */
export async function complete(
  table: readonly CommandSpec[],
  line: string,
  client: () => Promise<Client>,
): Promise<Completion> {
  const { words, endsBetweenWords } = splitWords(line);
  const current: Word = (endsBetweenWords ? undefined : words.at(-1)) ?? { text: '', start: line.length };
  const before = endsBetweenWords ? words : words.slice(0, -1);
  const replaced = line.slice(current.start);
  const candidates = await candidatesFor(
    table,
    before.map(({ text }) => text),
    current.text,
    client,
  );
  return [candidates, replaced];
}

async function candidatesFor(
  table: readonly CommandSpec[],
  before: readonly string[],
  prefix: string,
  client: () => Promise<Client>,
): Promise<string[]> {
  const named = table.filter(({ name }) => name === before.slice(0, name.split(' ').length).join(' '));
  // `quota set` is a command of its own, beside `quota`.
  const spec = named.toSorted((a, b) => b.name.length - a.name.length)[0];
  if (!spec) return nextWords(table, before, prefix);
  const argument = before.slice(spec.name.split(' ').length);
  if (prefix.startsWith('-')) {
    const flags = ['--json', ...(spec.options ?? []).flatMap((option) => /--[\w-]+/.exec(option.flags) ?? [])];
    return flags.filter((flag) => flag.startsWith(prefix)).map((flag) => `${flag} `);
  }
  if (spec.argTypes?.[0] === 'command') return nextWords(table, argument, prefix);
  // Of the commands that take a server, only `members remove` takes several.
  if (argument.length > 0 && !(spec.argTypes?.[0] === 'server' && spec.args?.includes('...'))) return [];
  const longer = nextWords(table, before, prefix);
  if (/node$/.test(String(spec.argTypes?.[0]))) return [...longer, ...(await pathsWith(prefix, client))];
  return spec.argTypes?.[0] === 'server' ? serversWith(prefix, client) : longer;
}

/** The words that can follow in the names of commands. */
function nextWords(table: readonly CommandSpec[], before: readonly string[], prefix: string): string[] {
  const next = table
    .map(({ name }) => name.split(' '))
    .filter((words) => before.every((word, index) => words[index] === word))
    .flatMap((words) => words[before.length] ?? []);
  return [...new Set(next)].filter((word) => word.startsWith(prefix)).map((word) => `${word} `);
}

async function pathsWith(prefix: string, client: () => Promise<Client>): Promise<string[]> {
  if (prefix === '') return ['/'];
  const slash = prefix.lastIndexOf('/');
  if (slash < 0) return [];
  const parent = slash === 0 ? '/' : prefix.slice(0, slash);
  const start = prefix.slice(slash + 1);
  const options = { consistency: 'local', timeoutMs: ASK_TIMEOUT_MS } as const;
  const found = await ask(client, async (connected) => {
    // Children are sorted by name, so those that start with the prefix directly follow the prefix.
    // `startAfter` excludes the prefix itself, which is looked up separately.
    const page = { ...options, pageSize: NAMES_MAX, startAfter: start === '' ? undefined : start, withStat: true };
    const [itself, behind] = await Promise.all([
      start === '' ? undefined : connected.exists(prefix, options),
      connected.listChildren(parent, page),
    ]);
    return [...(itself ? [{ name: start, path: prefix, stat: itself }] : []), ...behind.children];
  });
  return (found ?? [])
    .filter(({ name }) => name.startsWith(start))
    .map(({ path, stat }) => `${quoteWord(path)}${(stat?.numChildren ?? 0) > 0 ? '/' : ' '}`);
}

async function serversWith(prefix: string, client: () => Promise<Client>): Promise<string[]> {
  const members = await ask(
    client,
    async (connected) => (await connected.cluster.members({ timeoutMs: ASK_TIMEOUT_MS })).members,
  );
  const ids = (members ?? []).map(({ serverId }) => String(serverId));
  return ids.filter((id) => id.startsWith(prefix)).map((id) => `${id} `);
}

async function ask<T>(client: () => Promise<Client>, question: (client: Client) => Promise<T>): Promise<T | undefined> {
  try {
    return await question(await client());
  } catch {
    return undefined;
  }
}
