/**
 * Configures Stryker's instrumenter. Its options cannot add a mutator or a placer, so this imports
 * files that the package does not export, and its version is pinned.
 */
import { template, types, type NodePath } from '@babel/core';
import { Instrumenter } from '@stryker-mutator/instrumenter';
import type { Instrumented } from '../mutants.ts';

const inner = (name: string) =>
  import(new URL(`${name}.js`, import.meta.resolve('@stryker-mutator/instrumenter')).href);
const { transformBabel } = await inner('transformers/babel-transformer');
const { statementMutantPlacer } = await inner('mutant-placers/statement-mutant-placer');
const { blockStatementMutator } = await inner('mutators/block-statement-mutator');
const { conditionalExpressionMutator } = await inner('mutators/conditional-expression-mutator');
const { equalityOperatorMutator } = await inner('mutators/equality-operator-mutator');

/** Calls that a correct program does not depend on. */
const IGNORED_CALLS = /^(?:assert|[\w.#?]*\blog(?:ger)?\??\.(?:trace|debug|info|warn|error)\()/;
const isIgnored = (path: NodePath): boolean =>
  path.isTemplateLiteral() || (path.isExpressionStatement() && IGNORED_CALLS.test(path.getSource()));

function* mutateExpression(path: NodePath): Generator<types.Node> {
  const { node, parent } = path;
  const constants = [...conditionalExpressionMutator.mutate(path)];
  yield* constants;
  // Stryker leaves out operands that are not comparisons, such as the second in `a < b && !isDone`.
  if (constants.length === 0 && types.isLogicalExpression(parent) && parent.operator !== '??') {
    yield types.booleanLiteral(parent.operator === '&&');
  }
  // Only a moved boundary: a test that kills either constant also kills the negated comparison.
  for (const other of equalityOperatorMutator.mutate(path)) {
    if (types.isBinaryExpression(node) && other.operator[0] === node.operator[0]) yield other;
  }
}

/** Stryker's own mutator of statements removes no assignment and no `await`. */
function* mutateStatement(path: NodePath): Generator<types.Node> {
  if (types.isCatchClause(path.parent)) yield* blockStatementMutator.mutate(path);
  if (!path.isExpressionStatement() && !path.isThrowStatement()) return;
  // To remove the only statement of an `if` is the same as to make its condition false.
  if (path.key !== 'consequent' && !path.getSource().startsWith('super(')) yield types.emptyStatement();
  if (path.isExpressionStatement() && types.isAwaitExpression(path.node.expression)) {
    yield types.expressionStatement(types.unaryExpression('void', types.cloneNode(path.node.expression.argument)));
  }
}

const mutator = {
  name: 'ConditionOrStatement',
  mutate(path: NodePath): types.Node[] {
    const changes = [...(path.isExpression() ? mutateExpression(path) : mutateStatement(path))];
    // Code outside functions runs before any mutant is on.
    return changes.length > 0 && path.getFunctionParent() && !path.find(isIgnored) ? changes : [];
  },
};

/**
 * Reads an expression's switch only if the mutant would change its value. Only the tests that read
 * a switch can notice the mutant, and for a rare condition they are far fewer than its line's.
 */
const expressionPlacer = {
  name: 'changedValuePlacer',
  canPlace: (path: NodePath): boolean => path.isExpression(),
  place(path: NodePath<types.BinaryExpression>, mutants: Map<{ id: string }, types.Node>): void {
    const { left, operator, right } = path.node;
    let node: types.Expression = path.node;
    // A moved boundary is the last mutant of its node, and must be the innermost.
    for (const [{ id }, change] of [...mutants].toReversed()) {
      const [code, operands] = types.isBooleanLiteral(change)
        ? [`(a) => !a === ${change.value} && isMutantOn(${id}) ? !a : a`, [node]]
        : [`(a, b) => (a == b && isMutantOn(${id})) !== a ${operator} b`, [left, right]];
      node = types.callExpression(template.expression.ast(code), operands);
    }
    path.replaceWith(node);
  },
};

const instrumenter = new Instrumenter(
  { debug() {}, info() {}, isDebugEnabled: () => false },
  undefined,
  undefined,
  (...values: unknown[]) => transformBabel(...values, [mutator], [expressionPlacer, statementMutantPlacer]),
);

export async function instrument(name: string, content: string): Promise<Instrumented> {
  const options = { plugins: null, excludedMutations: [], ignorers: [], noHeader: true };
  const { files, mutants } = await instrumenter.instrument([{ name, content, mutate: true }], options);
  const code = files[0].content
    .replace(/stryMutAct_\w+\("(\d+)"\)/g, 'isMutantOn($1)')
    .replace(/stryCov_\w+\(.*?\);/g, '');
  return { code, mutants };
}
