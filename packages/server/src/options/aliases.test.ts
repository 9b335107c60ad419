import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Command } from 'commander';
import { afterAll, describe, expect, it } from 'vitest';
import { addOptionFlags, loadProcessOptions } from '../bin/option-flags.ts';
import { loadOptions, type LoadedOptions } from './load-options.ts';
import { resolveOptions } from './resolve-options.ts';

const directory = mkdtempSync(join(tmpdir(), 'zkl-aliases-'));
const file = join(directory, 'zkl.yaml');
afterAll(() => rmSync(directory, { recursive: true, force: true }));

const NAMES = ['dataDir', 'dataFolder'] as const;
const PAIRS = NAMES.flatMap((higher) => NAMES.map((lower) => [higher, lower] as const));

type Values = Record<string, string>;

function load({ flags = {}, environment = {}, yaml = {} }: Record<string, Values>): LoadedOptions {
  writeFileSync(file, JSON.stringify(yaml));
  return loadOptions({
    flags: new Map(Object.entries(flags)),
    environment,
    file: Object.keys(yaml).length > 0 ? file : undefined,
  });
}

describe('dataDir and dataFolder', () => {
  it.each(NAMES)('resolves %s to dataFolder only', (name) => {
    const options = resolveOptions({ dataDir: undefined, dataFolder: undefined, [name]: 'a' });
    expect(options.dataFolder).toBe('a');
    expect(options).not.toHaveProperty('dataDir');
  });

  it.each(['--data-dir', '--data-folder'])('accepts the flag %s', (flag) => {
    const { options, origins } = loadProcessOptions(addOptionFlags(new Command()).parse([flag, 'a'], { from: 'user' }));
    expect([options.dataFolder, origins.get('dataFolder')]).toEqual(['a', flag]);
  });

  it.each(PAIRS)('lets %s override %s from a source of lower precedence', (higher, lower) => {
    const yaml = { [lower]: 'file' };
    const flags = { [higher]: 'flag' };
    expect(load({ yaml }).options.dataFolder).toBe('file');
    expect(load({ flags, yaml }).options.dataFolder).toBe('flag');
    expect(load({ flags, environment: { ZKL_DATA_FOLDER: 'variable' } }).options.dataFolder).toBe('flag');
    const { options, origins, unknownVariables } = load({ environment: { ZKL_DATA_FOLDER: 'variable' }, yaml });
    expect(options.dataFolder).toBe('variable');
    expect([...origins]).toEqual([['dataFolder', 'ZKL_DATA_FOLDER']]);
    expect(unknownVariables).toEqual([]);
  });

  it('rejects different values in one source', () => {
    const both = { dataDir: 'a', dataFolder: 'b' };
    const message = (first: string, second: string): string =>
      `dataDir = "a" (from ${first}): conflicts with its alias dataFolder = "b" (from ${second}): set only one of the two`;
    expect(() => resolveOptions(both)).toThrow('dataDir = "a": conflicts with its alias dataFolder = "b": set only');
    expect(() => load({ flags: both })).toThrow(message('--data-dir', '--data-folder'));
    expect(() => load({ yaml: both, flags: { dataDir: 'c' } })).toThrow(message(file, file));
  });

  it('accepts equal values in one source', () => {
    expect(load({ flags: { dataDir: 'a', dataFolder: 'a' } }).options.dataFolder).toBe('a');
  });

  it.each(NAMES)('reports an invalid %s under that name', (name) => {
    expect(() => resolveOptions({ [name]: '' })).toThrow(`${name} = "": invalid value`);
    expect(() => load({ yaml: { [name]: '' } })).toThrow(`${name} = "" (from ${file}): invalid value`);
  });
});
