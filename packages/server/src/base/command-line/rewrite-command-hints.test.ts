import { mkdirSync, mkdtempSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { rewriteCommandHint } from './rewrite-command-hints.ts';

const HINT = 'Run `zkl cluster start`, or "zkl-server restore". zkl keeps the data. Read its log: zkl cluster logs 1';
const startedBy = (script: string, agent = 'npm/11.0.0 node/v24.0.0'): NodeJS.ProcessEnv => ({
  npm_lifecycle_script: script,
  npm_config_user_agent: agent,
});

it.each(['zkl', '"zkl"', "'zkl-server'", 'zkl cluster start', 'node tools/bootstrap.mjs start'])(
  'adds npx to each command, once, if npm runs %s',
  (script) => {
    const hint = rewriteCommandHint(HINT, startedBy(script));
    expect(hint).toBe(
      'Run `npx --no-install zkl cluster start`, or "npx --no-install zkl-server restore". zkl keeps the data. ' +
        'Read its log: npx --no-install zkl cluster logs 1',
    );
    expect(rewriteCommandHint(hint, startedBy(script))).toBe(hint);
  },
);

it("changes a command in parentheses, but not a part of a user's path", () => {
  const text = 'config = /Backups (zkl prod)/a.yaml: cannot be read';
  expect(rewriteCommandHint(text, startedBy('zkl'))).toBe(text);
  expect(rewriteCommandHint('(zkl-server run --help)', startedBy('zkl'))).toBe(
    '(npx --no-install zkl-server run --help)',
  );
});

it.each([{}, startedBy('zkl-tools'), startedBy('node tools/bootstrap.mjs test'), startedBy('zkl', 'yarn/4.0.0 npm/?')])(
  'changes nothing in the environment %j',
  (environment) => expect(rewriteCommandHint(HINT, environment)).toBe(HINT),
);

describe.skipIf(process.platform === 'win32')('with installed programs', () => {
  const root = realpathSync(mkdtempSync(join(tmpdir(), 'zkl-hints-')));
  afterAll(() => rmSync(root, { recursive: true }));
  const install = (directory: string): string => {
    mkdirSync(join(root, directory), { recursive: true });
    for (const file of ['zkl', '../../package.json']) writeFileSync(join(root, directory, file), '');
    return join(root, directory, 'zkl');
  };
  const [local, global, spaced] = [
    install('node_modules/.bin'),
    install('usr/bin'),
    install('my app/node_modules/.bin'),
  ];

  it.each([{}, startedBy('zkl', 'pnpm/10.0.0'), { ...startedBy('zkl'), INIT_CWD: '/' }])(
    "uses the path of a project's copy in the environment %j",
    (environment) => {
      for (const script of [local, join(root, 'node_modules/.pnpm/a/node_modules/zkl/zkl.js')])
        expect(rewriteCommandHint('`zkl ls`, `zkl-server run`', environment, script)).toBe(
          `\`${local} ls\`, \`zkl-server run\``,
        );
      expect(rewriteCommandHint('`zkl ls`', environment, spaced)).toBe(`\`'${spaced}' ls\``);
    },
  );

  it('calls a quoted path in PowerShell', () =>
    expect(rewriteCommandHint('`zkl ls`', { PSModulePath: 'a' }, spaced)).toBe(`\`& '${spaced}' ls\``));

  it('uses npx for a copy in its cache', () =>
    expect(rewriteCommandHint('`zkl ls`', startedBy('zkl'), install('_npx/1/node_modules/.bin'))).toBe(
      '`npx --no-install zkl ls`',
    ));

  it('leaves a global copy alone', () => expect(rewriteCommandHint('`zkl ls`', {}, global)).toBe('`zkl ls`'));
});
