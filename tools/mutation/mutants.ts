/** Finds the mutants of a source file, draws a sample, and compiles it in behind switches. */
import { createHash } from 'node:crypto';
import ts from 'typescript';

export interface Mutant {
  readonly path: string;
  readonly line: number;
  /** The original code and what it becomes, in one line. */
  readonly change: string;
  /** The range of the original code, as offsets. */
  readonly start: number;
  readonly end: number;
  /** Code around the range, in which `SWITCH` stands for the call that says if the mutant is on. */
  readonly before: string;
  readonly after: string;
  /** The range of an operator that becomes a comma, so that its operands become arguments. */
  readonly operator?: readonly [number, number];
}

type Change = Pick<Mutant, 'before' | 'after' | 'operator'> & { readonly to: string };

// An expression reads its switch only if the mutant would change its value. The tests that read a
// switch are then the only ones that can notice the mutant, and far fewer than those of its line.
const TRUE: Change = { to: 'true', before: '((a) => !a && SWITCH ? true : a)(', after: ')' };
const FALSE: Change = { to: 'false', before: '((a) => a && SWITCH ? false : a)(', after: ')' };
const REMOVED: Change = { to: 'removed', before: 'if (SWITCH); else ', after: '' };
const NOT_AWAITED: Change = { to: 'not awaited', before: '((a) => SWITCH ? undefined : a)(', after: ')' };

const OPERATORS: Readonly<Record<string, string>> = { '<': '<=', '<=': '<', '>': '>=', '>=': '>', '+': '-', '-': '+' };
/** Calls that a correct program does not depend on. */
const IGNORED_CALLS = /^assert|\blog(?:ger)?\??\.(?:trace|debug|info|warn|error)$/;

const operatorOf = (node: ts.Node): string => (ts.isBinaryExpression(node) ? node.operatorToken.getText() : '');

function isText(node: ts.Node): boolean {
  if (ts.isBinaryExpression(node)) return operatorOf(node) === '+' && (isText(node.left) || isText(node.right));
  return ts.isStringLiteralLike(node) || ts.isTemplateExpression(node);
}

function isIgnored(node: ts.Node): boolean {
  if (ts.isExpressionStatement(node)) return isIgnored(node.expression);
  return isText(node) || (ts.isCallExpression(node) && IGNORED_CALLS.test(node.expression.getText()));
}

function isCondition(node: ts.Node): boolean {
  const { parent } = node;
  if (ts.isIfStatement(parent)) return parent.expression === node;
  if (ts.isConditionalExpression(parent) && parent.condition === node) return true;
  return operatorOf(node) === '===' || operatorOf(node) === '!==';
}

function* changesOf(node: ts.Node): Generator<Change> {
  const { parent } = node;
  if (ts.isExpressionStatement(node) && !node.getText().startsWith('super(')) yield REMOVED;
  if (!ts.isExpression(node)) return;
  if (ts.isAwaitExpression(parent) && ts.isExpressionStatement(parent.parent)) yield NOT_AWAITED;

  const [own, outer] = [operatorOf(node), operatorOf(parent)];
  if (outer === '&&' || outer === '||') {
    if (own !== outer) yield outer === '&&' ? TRUE : FALSE;
  } else if (isCondition(node)) yield* [TRUE, FALSE];

  const other = OPERATORS[own];
  if (other !== undefined && ts.isBinaryExpression(node)) {
    yield {
      to: other,
      before: `((a, b) => (a ${own} b) !== (a ${other} b) && SWITCH ? a ${other} b : a ${own} b)(`,
      after: ')',
      operator: [node.operatorToken.getStart(), node.operatorToken.end],
    };
  }
}

/** Lists outer code first. Code outside functions runs before any switch is on, and is left out. */
export function findMutants(path: string, source: string): Mutant[] {
  const file = ts.createSourceFile(path, source, ts.ScriptTarget.Latest, true);
  const mutants: Mutant[] = [];
  const visit = (node: ts.Node, isInFunction: boolean): void => {
    if (isIgnored(node)) return;
    for (const { to, ...edit } of isInFunction ? changesOf(node) : []) {
      const start = node.getStart();
      const line = file.getLineAndCharacterOfPosition(start).line + 1;
      const change = `${node.getText().replace(/\s+/g, ' ').slice(0, 100)}  ->  ${to}`;
      mutants.push({ path, line, change, start, end: node.end, ...edit });
    }
    node.forEachChild((child) => visit(child, isInFunction || ts.isFunctionLike(node)));
  };
  visit(file, false);
  return mutants;
}

export const hashOf = (value: unknown): string => createHash('sha256').update(JSON.stringify(value)).digest('hex');

/** Orders mutants at random, so that any range of the result is a uniform sample. */
export function shuffle(mutants: readonly Mutant[], seed: number): Mutant[] {
  return mutants
    .map((mutant) => ({ mutant, key: hashOf([seed, mutant.path, mutant.start, mutant.change]) }))
    .sort((a, b) => (a.key < b.key ? -1 : 1))
    .map(({ mutant }) => mutant);
}

/**
 * Rewrites a source so that it calls the global function `isMutantOn` with a mutant's number.
 *
 * @param mutants - Mutants of this source with their numbers, in the order of `findMutants`.
 */
export function instrument(source: string, mutants: readonly (readonly [Mutant, number])[]): string {
  const parts = source.split('');
  for (const [{ start, end, before, after, operator }, id] of mutants.toReversed()) {
    const withSwitch = (code: string): string => code.replace('SWITCH', `isMutantOn(${id})`);
    if (operator !== undefined) parts.fill('', ...operator)[operator[0]] = ',';
    parts[start] = withSwitch(before) + parts[start]!;
    parts[end - 1] += withSwitch(after);
  }
  return parts.join('');
}
