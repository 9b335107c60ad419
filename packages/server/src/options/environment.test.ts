import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { describeOptions } from './describe-options.ts';
import { optionVariable } from './environment.ts';
import { loadOptions, type LoadedOptions } from './load-options.ts';

type Values = Record<string, string>;

const home = process.cwd();
let directory = '';
beforeEach(() => process.chdir((directory = mkdtempSync(join(tmpdir(), 'zkl-variables-')))));
afterEach(() => {
  process.chdir(home);
  rmSync(directory, { recursive: true });
});

function load(environment: Values, inFile: object = {}, flags: Values = {}): LoadedOptions {
  writeFileSync('zkl.yaml', JSON.stringify({ logLevel: 'warn', ...inFile }));
  const withFile = { ZKL_CONFIG: '"zkl.yaml"', ...environment };
  return loadOptions({ flags: new Map(Object.entries(flags)), environment: withFile, file: undefined });
}

it('every flag has the variable of the same name, and only paths lose their quotes', () => {
  for (const option of describeOptions()) {
    const name = `ZKL_${option.flag.slice(2).replaceAll('-', '_').toUpperCase()}`;
    const isPath = /_(FILE|DIR|FOLDER|MODULE)$/.test(name);
    for (const text of ['"/a b"', "'/a b'\r"])
      expect(optionVariable(option, { [name]: text }), name).toBe(isPath ? '/a b' : text);
  }
});

it.each(['"/a', '"/a" # the volume', `"'/a'"`])('refuses the path %s, unless a flag overrides it', (text) => {
  expect(() => load({ ZKL_DATA_FOLDER: text })).toThrow('starts with a quote');
  expect(load({ ZKL_DATA_FOLDER: text }, {}, { dataDir: 'a' }).options.dataFolder).toBe('a');
});

it('ZKL_POLICY_FILE sets a policy, but replaces none', () => {
  const short = { ZKL_POLICY_FILE: 'a' };
  expect(load(short)).toMatchObject({ options: { auth: { policyFile: 'a' } }, unknownVariables: [] });
  expect(load({ ...short, ZKL_AUTH_POLICY_FILE: 'a' }).options.auth.policyFile).toBe('a');
  expect(load(short, {}, { 'auth.policyFile': 'b' }).options.auth.policyFile).toBe('b');
  expect(() => load({ ...short, ZKL_AUTH_POLICY_FILE: 'b' })).toThrow('conflicts with "b"');
  expect(() => load(short, { auth: { policyFile: 'b' } })).toThrow('conflicts with "b" (from zkl.yaml)');
});

it('takes nothing from the variables of a client, or from the flags of a restore', () => {
  const names = ['CA_FILE', 'CERT_FILE', 'KEY_FILE', 'TOKEN_FILE', 'UNTIL', 'COPY', 'NO_WAIT'];
  expect(load(Object.fromEntries(names.map((name) => [`ZKL_${name}`, 'true']))).options).toEqual(load({}).options);
});

it.each(['ZKL_DATA_DIR', 'ZKL_DATA_FOLDER'])('refuses a comment in %s, unless that directory has data', (name) => {
  const path = 'orders  # checked';
  for (const text of [path, 'orders\t#checked', ' # no value'])
    expect(() => load({ [name]: text })).toThrow('ends in a comment');
  expect(load({ [name]: 'orders#1' }).options.dataFolder).toBe('orders#1');
  expect(load({ [name]: path }, {}, { dataDir: path }).options.dataFolder).toBe(path);
  mkdirSync(path);
  expect(() => load({ [name]: path })).toThrow('ends in a comment');
  writeFileSync(join(path, 'meta'), '');
  expect(load({ [name]: path }).options.dataFolder).toBe(path);
});

it('refuses a comment after the name of a file, unless the file has that name', () => {
  const environment = { ZKL_POLICY_FILE: 'policy #2' };
  expect(() => load(environment)).toThrow('ends in a comment');
  writeFileSync('policy #2', '');
  expect(load(environment).options.auth.policyFile).toBe('policy #2');
});

it.each([
  ['FALSE', false],
  ['False\r', false],
  ['TRUE', true],
])('reads the boolean %j in a variable and in a flag', (text, value) => {
  expect(load({ ZKL_METRICS: text }, { metrics: !value }).options.metrics).toBe(value);
  expect(load({}, { metrics: !value }, { metrics: text }).options.metrics).toBe(value);
});
