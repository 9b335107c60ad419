/** Checks log-events.md and troubleshoot.md against the sources, for missing and stale rows. */
import { readdirSync, readFileSync } from 'node:fs';
import { posix } from 'node:path';
import ts from 'typescript';
import { expect, it } from 'vitest';
import { EXIT_CODES } from '../../packages/server/src/base/errors/server-error.ts';

const LEVELS = ['warn', 'error', 'fatal'];
const sources = new URL('../../packages/server/src/', import.meta.url);
const read = (path: string): string => readFileSync(new URL(path, sources), 'utf8');
const sorted = (texts: readonly string[]): string[] => [...new Set(texts)].sort();

function sectionOf(path: string, heading: string): string {
  const page = read(`../../../docs/${path}`);
  return page.split('\n## ').find((text) => text.startsWith(heading)) ?? '';
}

/** The rows below a heading, with the names in their first cell. No cell may be empty. */
function rowsOf(path: string, heading: string): { readonly names: string[]; readonly second: string }[] {
  return [...sectionOf(path, heading).matchAll(/^\| (`.*) \|$/gm)].flatMap(([, row = '']) => {
    const [first = '', ...cells] = row.split('|').map((cell) => cell.trim());
    return cells.length < 2 || cells.includes('') ? [] : { names: first.match(/\w+/g) ?? [], second: cells[0] ?? '' };
  });
}

function nodesOf(node: ts.Node, found: ts.Node[] = []): ts.Node[] {
  found.push(node);
  node.forEachChild((child) => void nodesOf(child, found));
  return found;
}

const parse = (file: string, text: string): ts.Node[] =>
  nodesOf(ts.createSourceFile(file, text, ts.ScriptTarget.Latest, true));

function unreadable(node: ts.Node): never {
  const where = `${node.getSourceFile().fileName}: ${node.getText()}`;
  throw new Error(`${where}: write level and event out, as in logger.warn({ event: 'name' })`);
}

/** The events that the first argument of a log call may name. */
function eventsOf(node: ts.Node): string[] {
  if (ts.isStringLiteral(node)) return [node.text];
  if (ts.isConditionalExpression(node)) return [node.whenTrue, node.whenFalse].flatMap(eventsOf);
  if (ts.isPropertyAssignment(node)) return eventsOf(node.initializer);
  if (ts.isObjectLiteralExpression(node))
    return eventsOf(node.properties.find(({ name }) => name?.getText() === 'event') ?? unreadable(node));
  const constant = nodesOf(ts.findAncestor(node, ts.isFunctionLike) ?? node.getSourceFile())
    .filter(ts.isVariableDeclaration)
    .find(({ name, parent }) => name.getText() === node.getText() && parent.getText().startsWith('const'));
  return eventsOf(constant?.initializer ?? unreadable(node));
}

const isLogger = (node: ts.Node | undefined): boolean => /logger$/i.test(node?.getText() ?? '');

/** `event level` for all that a file may log. Throws where a line could go unseen. */
function messagesIn(file: string, text: string): string[] {
  // This file repeats the lines of a child process, which are found where the child writes them.
  const forwards = file.endsWith('child-logs.ts');
  return parse(file, text).flatMap((node) => {
    if (ts.isElementAccessExpression(node) && isLogger(node.expression) && !forwards) unreadable(node);
    if (ts.isVariableDeclaration(node) && !ts.isIdentifier(node.name) && isLogger(node.initializer)) unreadable(node);
    if (!ts.isPropertyAccessExpression(node) || !LEVELS.includes(node.name.text)) return [];
    const { parent, expression, name } = node;
    // Commands such as `config check` answer the person who typed them.
    if (expression.getText() === 'console' && file.startsWith('bin')) return [];
    if (ts.isCallExpression(parent) && parent.expression === node)
      return eventsOf(parent.arguments[0] ?? parent).map((event) => `${event} ${name.text}`);
    return isLogger(expression) ? unreadable(node) : [];
  });
}

it('lists each warning and error of the log, with its levels, and no other', () => {
  const logged = ['./', '../../zookeeper/src/']
    .flatMap((directory) =>
      readdirSync(new URL(directory, sources), { recursive: true, encoding: 'utf8' }).map((file) =>
        posix.join(directory, file),
      ),
    )
    .filter((file) => file.endsWith('.ts') && !/\btest\b|\.bench\./.test(file))
    .flatMap((file) => messagesIn(file, read(file)));
  const items = sectionOf('reference/log-events.md', 'Warnings and errors').matchAll(/^- \*\*(\w+):(.*(?:\n .*)*)/gm);
  const listed = [...items].flatMap(([, level, names = '']) =>
    [...names.matchAll(/`(\w+)`/g)].map(([, event]) => `${event} ${level}`),
  );
  expect(logged).toContain('disk_full error');
  expect(listed.sort()).toEqual(sorted(logged));
});

it('has a row for each reason to exit, with its exit code', () => {
  const listed = rowsOf('operating/troubleshoot.md', 'Exit codes').map(({ names, second }) => [
    names.join(),
    Number(second),
  ]);
  expect(Object.fromEntries(listed)).toEqual(EXIT_CODES);
});

it('has a row for each code of a peer connection error', () => {
  const texts = parse('peer-error.ts', read('peer/peer-error.ts')).filter(ts.isStringLiteral);
  const codes = texts.map(({ text }) => text).filter((text) => /^[A-Z_]+$/.test(text));
  expect(sorted(rowsOf('reference/log-events.md', 'Peer connection errors').flatMap(({ names }) => names))).toEqual(
    sorted(codes),
  );
});

it('sees levels and events that are chosen at run time', () => {
  const text = `const fields = { event: a ? 'x' : 'y' }; if (b) log.warn(fields); else log.error(fields);`;
  expect(messagesIn('a.ts', text)).toEqual(['x warn', 'y warn', 'x error', 'y error']);
});

it.each([
  `logger[level]({ event: 'x' })`,
  'logger.warn({ event })',
  'logger.error(fieldsOf(x))',
  'const say = logger.warn',
  'const { warn } = this.#logger',
])('does not pass over %s', (text) => {
  expect(() => messagesIn('a.ts', text)).toThrow('write level and event out');
});
