/** Checks the syntax trees of all printed programs for mistakes that a reader would copy. */
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import ts from 'typescript';
import { expect, it } from 'vitest';

const root = fileURLToPath(new URL('../..', import.meta.url));
const filesOf = (...patterns: string[]): string[] =>
  execFileSync('git', ['ls-files', '-z', ...patterns], { cwd: root, encoding: 'utf8' })
    .split('\0')
    .filter(Boolean);
const read = (file: string): string => readFileSync(join(root, file), 'utf8');

/** The code blocks of a page, or of a source file's comments. */
function blocksIn(file: string): string[] {
  const blocks = read(file).matchAll(/^( *(?:\* )?)```[jt]s\n(.*?)^\1```/gms);
  return [...blocks].map(([, prefix = '', code = '']) =>
    code.replaceAll(new RegExp(`^.{0,${prefix.length}}`, 'gm'), ''),
  );
}

const programs = [
  ...filesOf('*.md', 'packages/*/src/*.ts').flatMap((file) => blocksIn(file).map((code) => ({ file, code }))),
  ...filesOf('examples/*.ts').map((file) => ({ file, code: read(file) })),
].map(({ file, code }) => ({ file, tree: ts.createSourceFile('a.tsx', code, ts.ScriptTarget.Latest, true) }));

function findAll<T extends ts.Node>(node: ts.Node, is: (node: ts.Node) => node is T): T[] {
  const found: T[] = is(node) ? [node] : [];
  node.forEachChild((child) => void found.push(...findAll(child, is)));
  return found;
}

/** Whether the response is assigned to a variable whose `ok` or `status` is read. */
function checksStatus(call: ts.CallExpression): boolean {
  const declaration = call.parent.parent;
  if (!ts.isVariableDeclaration(declaration)) return false;
  const scope = declaration.parent.parent.parent;
  return findAll(scope, ts.isPropertyAccessExpression).some(
    ({ expression, name }) => expression.getText() === declaration.name.getText() && /^(ok|status)$/.test(name.text),
  );
}

it('no program takes any response of fetch for a success', () => {
  const calls = programs.flatMap(({ file, tree }) =>
    findAll(tree, ts.isCallExpression).flatMap((call) => (call.expression.getText() === 'fetch' ? { file, call } : [])),
  );
  expect(calls.length).toBeGreaterThan(10);
  expect(calls.flatMap(({ file, call }) => (checksStatus(call) ? [] : `${file}: ${call.getText()}`))).toEqual([]);
});

it('a program that handles SIGTERM or SIGINT handles both', () => {
  const handlers = programs.flatMap(({ file, tree }) => {
    const listens = findAll(tree, ts.isCallExpression).some(
      ({ expression, arguments: [event] }) =>
        /^process\.(on|once)$/.test(expression.getText()) && (!ts.isStringLiteral(event!) || /^SIG/.test(event.text)),
    );
    const signals = new Set(findAll(tree, ts.isStringLiteral).map(({ text }) => text));
    return listens ? { file, hasBoth: signals.has('SIGTERM') && signals.has('SIGINT') } : [];
  });
  expect(handlers.length).toBeGreaterThan(3);
  expect(handlers.filter(({ hasBoth }) => !hasBoth)).toEqual([]);
});
