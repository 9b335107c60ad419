import { globSync, readFileSync } from 'node:fs';
import { expect, it } from 'vitest';

function sourcesWith(pattern: RegExp, packages: string): string[] {
  const files = globSync(`packages/{${packages}}/src/**/*.ts`).filter((file) => !/\.test\.ts$|\Wtesting\W/.test(file));
  expect(files).not.toEqual([]);
  return files.filter((file) => pattern.test(readFileSync(file, 'utf8'))).map((file) => file.replaceAll('\\', '/'));
}

it('no code relies on instanceof Error, which the errors of Node.js fail under Jest', () => {
  expect(sourcesWith(/instanceof Error\b(?! \|\|)/, 'client-sdk,consensus,log-store,server,wire')).toEqual([]);
});

it('no code for browsers calls Error.isError, which Safari lacks', () => {
  expect(sourcesWith(/Error\.isError\(/, 'client-sdk,consensus,console,wire')).toEqual([]);
});
