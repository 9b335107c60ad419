import { readFileSync } from 'node:fs';
import { posix } from 'node:path';
import { fileURLToPath } from 'node:url';
import ts from 'typescript';
import { expect, it } from 'vitest';
import { plant, staleBugs } from './plant.mjs';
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

it('the text of each planted bug occurs exactly once in its file', () => {
  const stale = files.flatMap((file) => staleBugs(posix.normalize(file), readFileSync(file, 'utf8')));
  expect(stale, 'update these entries of planted-bugs.mjs').toEqual([]);
});

it.each([0, 2])('a bug whose text occurs %i times is left out, and the others are planted', (count) => {
  const file = files[0]!;
  const [stale, other] = PLANTED_BUGS.filter((bug) => file.endsWith(bug.file));
  const source = stale!.text.repeat(count) + other!.text;
  expect(staleBugs(file, source)).toContain(stale);
  expect(staleBugs(file, source)).not.toContain(other);
  expect(plant(file, source)).toContain("planted('");
  expect(plant(file, source)).not.toContain(stale!.planted);
});

it('a file without planted bugs is left alone', () => {
  expect(plant(`${root}packages/consensus/src/core/zxid.ts`, '')).toBeUndefined();
});
