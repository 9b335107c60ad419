/** The lint rules that need no types. The others are in `.oxlintrc.json`. */
import js from '@eslint/js';
import tseslint from 'typescript-eslint';
import { layers, pureFolders } from './tools/layers.mjs';

const tests = ['**/*.test.ts', 'tests/**/*.ts'];

/** One entry a package: what it may not import, by the architecture's picture. */
const boundaries = Object.entries(layers).map(([name, allowed]) => ({
  files: [`packages/${name}/src/**/*.{ts,tsx}`],
  rules: {
    'no-restricted-imports': [
      'error',
      {
        patterns: [
          {
            regex: `^@zkl/(?!(?:${[name, ...allowed].join('|')})(?:/|$))`,
            message: `@zkl/${name} may import ${allowed.map((other) => `@zkl/${other}`).join(', ') || 'no other package'}: see tools/layers.mjs.`,
          },
          { regex: '^(?:\\.\\./)+packages/', message: 'Import another package by its name.' },
        ],
      },
    ],
  },
}));

/** @type {(object: string, property: string) => object} */
const notIn = (object, property) => ({
  object,
  property,
  message: 'Pure code is given time and randomness as inputs.',
});

/** Both lose aborts: see `joinSignals`. */
const lossySignals = ['any', 'timeout'].map((property) => ({
  object: 'AbortSignal',
  property,
  message:
    'It loses aborts on some versions of Node.js. Take joinSignals of @zkl/client-sdk/signals; code of the server listens to each signal.',
}));

export default tseslint.config(
  {
    ignores: [
      '**/node_modules',
      '**/dist',
      'coverage',
      'reports',
      '_site',
      'course-work',
      'tools/check-app/app',
      'tools/site/vitepress',
      '.nx',
      'packages/protocol/src/gen',
    ],
  },
  { linterOptions: { reportUnusedDisableDirectives: 'error' } },
  js.configs.recommended,
  {
    files: ['**/*.ts', '**/*.tsx'],
    extends: [tseslint.configs.recommended],
    languageOptions: { parserOptions: { tsconfigRootDir: import.meta.dirname } },
    rules: {
      eqeqeq: 'error',
      'no-console': 'error',
      'no-param-reassign': 'error',
      'prefer-const': 'error',
      'max-lines-per-function': ['error', { max: 70, skipBlankLines: true, skipComments: true }],
      'no-restricted-properties': ['error', ...lossySignals],
      'no-restricted-syntax': [
        'error',
        { selector: 'ExportDefaultDeclaration', message: 'Export by name.' },
        { selector: 'TSEnumDeclaration', message: 'A union of strings, or a const object.' },
        {
          selector:
            "PropertyDefinition[key.type='PrivateIdentifier'] MemberExpression[object.type='ThisExpression'][property.type='Identifier']:not(ArrowFunctionExpression *):not(FunctionExpression *)",
          message: 'In CommonJS builds private fields are set before public ones: set it in the constructor.',
        },
      ],
      '@typescript-eslint/consistent-type-imports': 'error',
      '@typescript-eslint/no-explicit-any': 'error',
      '@typescript-eslint/no-unused-vars': ['error', { argsIgnorePattern: '^_', varsIgnorePattern: '^_' }],
    },
  },
  ...boundaries,
  {
    files: pureFolders.map((folder) => `${folder}/**/*.ts`),
    ignores: tests,
    rules: {
      'no-restricted-properties': [
        'error',
        ...lossySignals,
        notIn('Date', 'now'),
        notIn('Math', 'random'),
        notIn('performance', 'now'),
      ],
    },
  },
  {
    // Programs speak to a terminal.
    files: [
      'packages/cli/**/*.ts',
      'packages/simulator/**/*.ts',
      'benchmarks/**/*.ts',
      'examples/**/*.ts',
      'tools/**/*.ts',
      '**/bin/*.ts',
    ],
    rules: { 'no-console': 'off' },
  },
  {
    files: tests,
    rules: {
      'max-lines-per-function': 'off',
    },
  },
  {
    files: ['**/*.config.ts', '**/*.config.js'],
    rules: { 'no-restricted-syntax': 'off' },
  },
  {
    files: ['**/*.mjs', '**/*.js'],
    languageOptions: { globals: { console: 'readonly', process: 'readonly', URL: 'readonly' } },
  },
);
