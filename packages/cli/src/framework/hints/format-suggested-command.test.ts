import { resolve } from 'node:path';
import { shellQuote } from '@zkl/console/internal';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { Connection, type Context } from '../context.ts';
import { toSettings } from '../arguments/resolve-settings.ts';
import { commandLine, spellCommand, spellForScripts, spellHint, withoutSpelling } from './format-suggested-command.ts';

const settings = toSettings({ endpoints: 'zkl://a:1/shop?stream=false' }, { ZKL_CA_FILE: 'ca.pem' });
const context = { connection: new Connection(settings) } as Context;

/** A file that exists. */
const FILE = 'package.json';
const absolute = (path: string): string => shellQuote(resolve(path));
const contextOf = (...given: Parameters<typeof toSettings>): Context =>
  ({ connection: new Connection(toSettings(...given)) }) as Context;

beforeEach(() => {
  for (const name of ['npm_config_user_agent', 'INIT_CWD', 'PSModulePath', 'MSYSTEM']) vi.stubEnv(name, undefined);
  vi.stubEnv('PATH', '');
});
afterEach(() => void vi.unstubAllEnvs());

it("adds npx and the quoted flags, and leaves a user's text alone", () => {
  vi.stubEnv('npm_config_user_agent', 'npm/10');
  vi.stubEnv('npm_lifecycle_script', 'zkl');
  expect(commandLine(context, ['undo', '/a "zkl b'])).toBe(
    `\`npx --no-install zkl undo '/a "zkl b' --endpoints 'zkl://a:1/shop?stream=false'\``,
  );
});

it.each(['`zkl help cert server`', '`zkl-server restore --help`'])('adds no flags to %s', (command) => {
  expect(spellCommand(context, command)).toBe(command);
});

it.each([
  [{ ZKL_ENDPOINTS: 'a:1,b:2', ZKL_TOKEN: 'secret' }, ' --endpoints a:1,b:2'],
  [{ ZKL_CA_FILE: FILE, ZKL_TOKEN_FILE: FILE }, ` --ca-file ${absolute(FILE)} --token-file ${absolute(FILE)}`],
  [{ ZKL_ENDPOINTS: `a:1?caFile=${FILE}`, ZKL_CA_FILE: 'overridden' }, ` --endpoints 'a:1?caFile=${FILE}'`],
  [{ ZKL_TOKEN_FILE: 'secret' }, ''],
  [{ ZKL_ENDPOINTS: 'a:1?tokenFile=secret' }, ''],
  [{ ZKL_ENDPOINTS: 'https://secret@a:1' }, ''],
])('turns %j into flags, without a secret, except for scripts', (variables, flags) => {
  expect(spellCommand(contextOf({}, variables), '`zkl du /`')).toBe(`\`zkl du /${flags}\``);
  expect(spellForScripts(contextOf({}, variables), '`zkl du /`')).toBe('`zkl du /`');
});

it('gives each command of a hint the flags that apply to it, once', () => {
  const own = contextOf({ folder: 'data' }, { ZKL_ENDPOINTS: 'a:1' });
  const hint = spellHint(own, 'See `zkl help` or `zkl level --now`. Stop it first: zkl cluster kill 1');
  expect(hint).toBe(
    `See \`zkl help\` or \`zkl level --now --data-dir ${absolute('data')} --endpoints a:1\`. Stop it first: zkl cluster kill 1 --data-dir ${absolute('data')}`,
  );
  expect(spellHint(own, hint)).toBe(hint);
});

it.each([
  ['/plain', '/plain'],
  ['a:1,b:2', '"a:1,b:2"'],
  ['@a', '"@a"'],
  ["/it's", `"/it's"`],
  ['C:\\my files\\a', '"C:\\my files\\a"'],
  ['/$HOME', "'/$HOME'"],
  ["/'$\u200b", `"/'$([char]0x24)$([char]0x200b)"`],
])('quotes %j for PowerShell', (word, quoted) => {
  vi.stubEnv('PSModulePath', 'modules');
  expect(commandLine(contextOf({}, {}), ['get', word])).toBe(`\`zkl get ${quoted}\``);
});

it.each([
  ['npx --no-install zkl ls / --endpoints a:1', 'ls /'],
  ['./node_modules/.bin/zkl ls /', 'ls /'],
  ['zkl ls / --endpoints b:2', 'ls / --endpoints b:2'],
  ['get /zkl', 'get /zkl'],
  ['put /a zkl', 'put /a zkl'],
])("zkl's shell reads %s as %s", (line, rest) => {
  expect(withoutSpelling(line.split(' '), toSettings({}, { ZKL_ENDPOINTS: 'a:1' })).join(' ')).toBe(rest);
});
