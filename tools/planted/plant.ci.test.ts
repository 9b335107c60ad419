import { readFileSync } from 'node:fs';
import { posix } from 'node:path';
import { fileURLToPath } from 'node:url';
import ts from 'typescript';
import { expect, it } from 'vitest';
import { plant } from './plant.mjs';
import { PLANTED_BUGS } from './planted-bugs.mjs';

const root = fileURLToPath(new URL('../../', import.meta.url));
const files = [...new Set(PLANTED_BUGS.map(({ file }) => `${root}packages/consensus/src/${file}`))];

it('the sources still type-check with the planted bugs injected', () => {
  const { options } = ts.getParsedCommandLineOfConfigFile(
    `${root}tsconfig.json`,
    {},
    {
      ...ts.sys,
      onUnRecoverableConfigFileDiagnostic: () => undefined,
    },
  )!;
  const host = ts.createCompilerHost(options);
  const readFile = host.readFile.bind(host);
  host.readFile = (path) => {
    const source = readFile(path);
    return source === undefined ? undefined : (plant(path, source) ?? source);
  };
  const program = ts.createProgram(files, { ...options, noEmit: true }, host);
  const wrong = files.flatMap((file) => ts.getPreEmitDiagnostics(program, program.getSourceFile(file)));
  expect(wrong.map((diagnostic) => ts.flattenDiagnosticMessageText(diagnostic.messageText, '\n'))).toEqual([]);
});

it('planting moves no line, so that stack traces name the lines of the source', () => {
  for (const file of files) {
    const source = `${readFileSync(file, 'utf8')}// the last line`;
    expect(plant(posix.normalize(file), source)!.split('\n').indexOf('// the last line')).toBe(
      source.split('\n').length - 1,
    );
  }
});

it('planting a bug fails, and quotes its text, unless the source has that text exactly once', () => {
  const [file] = files;
  const source = readFileSync(file!, 'utf8');
  const { text } = PLANTED_BUGS[0]!;
  expect(() => plant(file!, source.replace(text, ''))).toThrow(text);
  expect(() => plant(file!, source + text)).toThrow('has this 2 times');
  expect(plant(`${root}packages/consensus/src/core/zxid.ts`, '')).toBeUndefined();
});
