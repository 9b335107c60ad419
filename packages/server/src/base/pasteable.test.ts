import { mkdirSync, mkdtempSync, realpathSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { pasteable, pasteableForScripts } from './pasteable.js';

const HINT = 'Run `zkl cluster start`, or "zkl-server restore". zkl keeps the data. Read its log: zkl cluster logs 1';
const startedBy = (script: string, agent = 'npm/11.0.0 node/v24.0.0'): NodeJS.ProcessEnv => ({
  npm_lifecycle_script: script,
  npm_config_user_agent: agent,
});

it.each(['zkl', '"zkl"', "'zkl-server'", 'zkl cluster start', 'node tools/bootstrap.mjs start'])(
  'adds npx to each command, once, if npm runs %s',
  (script) => {
    const hint = pasteable(HINT, startedBy(script));
    expect(hint).toBe(
      'Run `npx --no-install zkl cluster start`, or "npx --no-install zkl-server restore". zkl keeps the data. ' +
        'Read its log: npx --no-install zkl cluster logs 1',
    );
    expect(pasteable(hint, startedBy(script))).toBe(hint);
  },
);

it("changes a command in parentheses, but not a part of a user's path", () => {
  const text = 'config = /Backups (zkl prod)/a.yaml: cannot be read';
  expect(pasteable(text, startedBy('zkl'))).toBe(text);
  expect(pasteable('(zkl-server run --help)', startedBy('zkl'))).toBe('(npx --no-install zkl-server run --help)');
});

it.each([{}, startedBy('zkl-tools'), startedBy('node tools/bootstrap.mjs test'), startedBy('zkl', 'yarn/4.0.0 npm/?')])(
  'changes nothing in the environment %j',
  (environment) => expect(pasteable(HINT, environment)).toBe(HINT),
);

describe('with installed programs', () => {
  const root = realpathSync(mkdtempSync(join(tmpdir(), 'zkl-hints-')));
  afterAll(() => rmSync(root, { recursive: true }));
  const install = (directory: string): string => {
    mkdirSync(join(root, directory), { recursive: true });
    writeFileSync(join(root, directory, 'zkl'), '');
    return join(root, directory);
  };
  const [local, global, spaced] = [install('node_modules/.bin'), install('bin'), install('my bin')];
  const link = join(local, 'zkl');
  const under = (manager: string, ...path: string[]): NodeJS.ProcessEnv => ({
    ...startedBy('ZKL_ENDPOINTS=a:1 zkl', `${manager}/1.0.0 npm/?`),
    npm_lifecycle_event: 'bunx',
    INIT_CWD: root,
    PATH: path.join(delimiter),
  });

  it.each([
    ['npm', 'npx --no-install'],
    ['pnpm', 'pnpm exec'],
    ['yarn', 'yarn run'],
    ['bun', 'bun x --no-install'],
  ])('under %s, adds "%s" to the copy of the project, but not to a global one', (manager, runner) => {
    const hint = pasteable('`zkl ls`', under(manager, local, global), link);
    expect(hint).toBe(`\`${runner} zkl ls\``);
    expect(pasteable(hint, under(manager, local), link)).toBe(hint);
    expect(pasteable('`zkl ls`', under(manager, root, global), join(global, 'zkl'))).toBe('`zkl ls`');
    expect(pasteableForScripts('`zkl ls`', under(manager, local))).toBe('`zkl ls`');
  });

  it.skipIf(process.platform === 'win32').each([
    ['node --run', { NODE_RUN_SCRIPT_NAME: 'zkl', PATH: local }],
    ['npm --prefix', { ...startedBy('zkl'), PATH: local, INIT_CWD: '/' }],
    ['yarn --cwd', { ...under('yarn', local), INIT_CWD: '/' }],
    ['pnpm --dir', { npm_config_user_agent: 'pnpm/10.0.0', PATH: local, PWD: '/' }],
    ['a script of Bun', { ...startedBy('zkl', 'bun/1.3.0'), PATH: local }],
  ])('uses the path after %s, which the shell may have run from anywhere', (_, environment) => {
    expect(pasteable('`zkl ls`', environment, link)).toBe(`\`${link} ls\``);
  });

  it.skipIf(process.platform === 'win32')('runs the script with node if no link is named zkl', () => {
    const [script, alias] = [join(global, 'zkl.js'), join(root, 'z')];
    writeFileSync(script, '');
    symlinkSync(script, alias);
    for (const started of [script, alias])
      expect(pasteable('`zkl ls`, `zkl-server run`', {}, started)).toBe(`\`node ${script} ls\`, \`zkl-server run\``);
  });

  it.skipIf(process.platform === 'win32')('uses the path of a program that is not on the PATH', () => {
    expect(pasteable('`zkl ls`, `zkl-server run`', {}, link)).toBe(`\`${link} ls\`, \`zkl-server run\``);
    expect(pasteable('`zkl ls`', {}, join(root, 'node_modules/.pnpm/a/node_modules/zkl/zkl.js'))).toBe(
      `\`${link} ls\``,
    );
    expect(pasteable('`zkl ls`', { ...under('pnpm', local), INIT_CWD: global }, link)).toBe(`\`${link} ls\``);
    expect(pasteable('`zkl ls`', { PATH: local }, link)).toBe('`zkl ls`');
    expect(pasteable('`zkl ls`', {}, `${spaced}/zkl`)).toBe(`\`'${spaced}/zkl' ls\``);
    expect(pasteable('`zkl ls`', { PSModulePath: 'a' }, `${spaced}/zkl`)).toBe(`\`& '${spaced}/zkl' ls\``);
  });
});
