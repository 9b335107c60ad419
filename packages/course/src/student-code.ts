/** Finds the faults that the text of a student's file shows, and limits its loops. */
import type { ESTree } from 'rolldown/utils';
import { parseSync, Visitor } from 'rolldown/utils';
import { starterOf } from './exercises.ts';
import { BadSolution, pointAt, type Solution } from './student-solution.ts';

/** The longest loop that a grader needs goes over the bytes of a log file of 8 KiB. */
const ITERATIONS_MAX = 100_000;

const IMPURE_GLOBAL =
  /^(?:Date|Temporal|performance|crypto|setTimeout|setInterval|setImmediate|queueMicrotask|Promise)$/;
const IMPURE_MEMBER = /\b(?:Math\W+random|process\W+(?:hrtime|uptime|nextTick))\W*$/;
const IMPURE_MODULE = /^(?:node:)?(?:crypto|perf_hooks|process|timers)\b/;

/** @throws {BadSolution} For a syntax error, a missing export, or real time or randomness. */
export function inspectCode(solution: Solution): void {
  const { code, exercise } = solution;
  const fail = (message: string, offset?: number): never => {
    const line = offset === undefined ? undefined : code.slice(0, offset).trimEnd().split('\n').length;
    throw new BadSolution(`${message}\nWhere: ${pointAt(solution, line)}`);
  };
  const { program, errors } = parseSync(exercise.file, code);
  for (const { message, labels } of errors) fail(`Syntax error: ${message}`, labels[0] && labels[0].start + 1);

  const textOf = ({ start, end }: ESTree.Span): string => code.slice(start, end);
  /** Types and debug output cannot change a result. The visitor reaches them before their parts. */
  let harmlessEnd = 0;
  const skip = ({ end }: ESTree.Span): void => void (harmlessEnd = Math.max(harmlessEnd, end));
  const reject = (node: ESTree.Span, what = textOf(node)): void => {
    if (node.end <= harmlessEnd) return;
    fail(
      `${what} depends on real time or randomness, so a run could not be replayed.\n` +
        'Decide at once, and use only what your function is given.',
      node.start + 1,
    );
  };
  const rejectAsync = (node: ESTree.Span & { async: boolean }): void => {
    if (node.async) reject(node, 'An async function');
  };
  new Visitor({
    TSInterfaceDeclaration: skip,
    TSTypeAliasDeclaration: skip,
    TSTypeReference: skip,
    CallExpression(node) {
      if (/^console\.\w+$/.test(textOf(node.callee))) skip(node);
    },
    Identifier(node) {
      if (IMPURE_GLOBAL.test(node.name)) reject(node);
    },
    MemberExpression(node) {
      if (IMPURE_MEMBER.test(textOf(node))) reject(node);
    },
    VariableDeclarator({ id, init }) {
      if (init !== null && textOf(init) === 'Math' && /\brandom\b/.test(textOf(id))) reject(id, 'Math.random');
    },
    ImportDeclaration({ source }) {
      if (IMPURE_MODULE.test(source.value)) reject(source);
    },
    FunctionDeclaration: rejectAsync,
    FunctionExpression: rejectAsync,
    ArrowFunctionExpression: rejectAsync,
  }).visit(program);

  const exported = exportsOf(code);
  const missing = exportsOf(starterOf(exercise)).find((name) => !exported.includes(name));
  if (missing !== undefined) fail(`Your file must export ${missing}, because zkl calls it.`);
}

function exportsOf(code: string): string[] {
  const entries = parseSync('student-solution.ts', code).module.staticExports.flatMap((each) => each.entries);
  return entries.filter(({ isType }) => !isType).flatMap(({ exportName }) => exportName.name ?? []);
}

/**
 * Makes each loop throw after too many iterations, and moves no code to another line. Unlike a
 * timeout, this finds the loop, does not depend on the machine's speed, and also works in the lab.
 */
export function limitLoops(code: string): string {
  const error = `new RangeError('a loop has run ${ITERATIONS_MAX} times. Look for an endless loop')`;
  const insertions: [offset: number, text: string][] = [];
  /** A label must stay directly before its loop. */
  const labelStarts = new Map<ESTree.Span, number>();
  const limit = (loop: ESTree.Span & { body: ESTree.Span }): void => {
    const counter = `$iterations${loop.start}`;
    insertions.push(
      [labelStarts.get(loop) ?? loop.start, `{ let ${counter} = 0; `],
      [loop.body.start, `{ if (++${counter} > ${ITERATIONS_MAX}) throw ${error}; `],
      [loop.body.end, ' }'],
      [loop.end, ' }'],
    );
  };
  new Visitor({
    LabeledStatement: (node) => void labelStarts.set(node.body, labelStarts.get(node) ?? node.start),
    DoWhileStatement: limit,
    ForOfStatement: limit,
    ForStatement: limit,
    WhileStatement: limit,
  }).visit(parseSync('student-solution.ts', code).program);
  return insertions
    .sort(([a], [b]) => a - b)
    .reduceRight((text, [offset, inserted]) => text.slice(0, offset) + inserted + text.slice(offset), code);
}
