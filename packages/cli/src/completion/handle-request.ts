import { homedir } from 'node:os';
import type { Client } from '@zkl/client-sdk';
import type { CommandSpec } from '../framework/command.ts';
import { continueWord, type Escapes, splitAtCursor, splitWords, type Word } from '../input/split-words.ts';
import type { Candidate } from './candidate.ts';
import { findCandidates, localType } from './find-candidates.ts';
import { roleOf, scanWords, type WordRole } from './word-role.ts';

const POSIX_ESCAPES: Escapes = { "'": {}, '"': { '"': '"', '\\': '\\', $: '$', '`': '`' } };
const FISH_ESCAPES: Escapes = { "'": { "'": "'", '\\': '\\' }, '"': { '"': '"', '\\': '\\', $: '$' } };

/** Every ASCII character that is not known to be harmless in bash. */
const BASH_SPECIAL = /[^\w/.,:=@%+\u0080-\uffff-]/g;
const ASSIGNMENT = /^([A-Za-z_]\w*)=(.*)$/s;
const REDIRECTION = /^[\d&]?[<>]+[&|]?/;

/** What a request needs from its environment. */
export interface RequestEnvironment {
  readonly table: readonly CommandSpec[];
  readonly variables: NodeJS.ProcessEnv;
  /** Connects to the cluster that these global options and variables name. */
  readonly connect: (globals: readonly string[], variables: NodeJS.ProcessEnv) => Promise<Client>;
}

/**
 * Answers one request of a script in `shell-scripts.ts`.
 *
 * @param request - The shell, the command line before and after the cursor, and for bash the end
 *   of the line that readline will replace and what `alias` prints for the line's first word.
 * @returns The lines to print, in the format of that shell's script.
 */
export async function handleRequest(
  request: readonly string[],
  { table, variables, connect }: RequestEnvironment,
): Promise<string[]> {
  const [shell, typed = '', after = '', replaced = '', alias = ''] = request;
  const escapes = shell === 'fish' ? FISH_ESCAPES : POSIX_ESCAPES;
  const [line = '', rest = ''] = [expandAlias(typed, alias), after].map((text) => text.replaceAll('\\\n', ''));
  const { before, current, open } = splitAtCursor(line, escapes);
  const program = programIndex(before);
  const { words, isTarget } = withoutRedirections(line, before.slice(program + 1));
  const operator = REDIRECTION.exec(line.slice(current.start))?.[0];
  const role: WordRole =
    isTarget || operator
      ? { words: [], type: 'file', head: operator ?? '' }
      : roleOf(table, words, current.text, 'oneShot');
  // zsh and fish complete files themselves, as their users have configured it.
  const local = localType(role.type);
  if (local && shell !== 'bash') return [local];
  const expand = (text: string): string => expandVariables(text, variables);
  const client = (): Promise<Client> => {
    const all = withoutRedirections(line + rest, splitWords(line + rest, escapes).words.slice(program + 1)).words;
    const assigned = before.slice(0, program).flatMap(({ text }) => {
      const [, name, value = ''] = ASSIGNMENT.exec(text) ?? [];
      return name === undefined ? [] : [[name, expand(value)] as const];
    });
    return connect(scanWords(table, all, 'oneShot').globals.map(expand), {
      ...variables,
      ...Object.fromEntries(assigned),
    });
  };
  const found = await findCandidates(role, current.text, { client, expand });
  if (shell === 'zsh') return found.map((candidate) => forZsh(candidate, role.head));
  const candidates = role.rejectsSlash && !local ? withoutSlashes(found) : found;
  if (shell === 'fish') return ['words', ...candidates.map(({ text, summary = '' }) => `${text}\t${summary}`)];
  return candidates.map(({ text, isPartial }) => {
    const word = replaced + continueWord(text.slice(current.text.length), open, BASH_SPECIAL);
    // Readline drops the opening quote if the replacement starts with the same character.
    const quote = replaced === '' && word[0] === open ? open : '';
    // After a closing quote, a space would make readline add another quote.
    return `${quote}${word}${isPartial || open === '"' || open === "'" ? '' : ' '}`;
  });
}

/** Replaces the first word by its alias, which zsh and fish do themselves. */
function expandAlias(line: string, printed: string): string {
  const definition = splitWords(printed, POSIX_ESCAPES).words.at(-1)?.text;
  if (definition === undefined) return line;
  return line.replace(/^\s*\S+/, () => definition.slice(definition.indexOf('=') + 1));
}

/** The position of zkl among the words: after any variables, and after a program such as npx. */
function programIndex(words: readonly Word[]): number {
  const isPrefix = ({ text }: Word): boolean => ASSIGNMENT.test(text) || /^(?:env|npx|command)$/.test(text);
  return Math.max(
    0,
    words.findIndex((word) => !isPrefix(word)),
  );
}

/**
 * Keeps the shell from inserting the slash after a parent, which a write would reject. A single
 * parent is offered in both forms, so that the shell inserts their common part and no space.
 */
function withoutSlashes(candidates: readonly Candidate[]): Candidate[] {
  return candidates.flatMap((candidate) => {
    if (!candidate.isPartial || !/.\/$/.test(candidate.text)) return [candidate];
    const bare = { ...candidate, text: candidate.text.slice(0, -1) };
    return candidates.length === 1 ? [bare, candidate] : [bare];
  });
}

/** The script adds the slash after a parent itself, so that zsh removes it again before a space. */
function forZsh({ text, isPartial, summary }: Candidate, head: string): string {
  if (summary !== undefined) return `described ${text}:${summary}`;
  const name = text.slice(head.length, isPartial ? -1 : undefined);
  return `${isPartial ? 'parent' : 'name'} ${name}`;
}

/** `isTarget` says whether the next word is the file of a redirection. */
function withoutRedirections(line: string, all: readonly Word[]): { words: string[]; isTarget: boolean } {
  const words: string[] = [];
  let isTarget = false;
  for (const { text, start } of all) {
    const operator = REDIRECTION.exec(line.slice(start))?.[0];
    if (operator === undefined && !isTarget) words.push(text);
    isTarget = operator === text;
  }
  return { words, isTarget };
}

/** Substitutes `~/` and exported variables as text, as in `--endpoints $PROD`. Runs nothing. */
function expandVariables(text: string, variables: NodeJS.ProcessEnv): string {
  return text
    .replace(/(?<=^|^--[\w-]+=)~(?=\/)/, () => variables.HOME ?? homedir())
    .replace(/\$(\w+)|\$\{(\w+)\}/g, (whole, bare?: string, braced?: string) => {
      const value = variables[bare ?? braced ?? ''];
      return typeof value === 'string' ? value : whole;
    });
}
