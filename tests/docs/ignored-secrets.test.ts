import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';

const read = (path: string): string => readFileSync(new URL(`../../${path}`, import.meta.url), 'utf8');

// The guide's commands run at the top of a clone, because they name the chart by its path.
it('git ignores the files with secrets that the Kubernetes guide writes', () => {
  const files = read('docs/operating/kubernetes.md').match(/(?<=--from-env-file=|get secret .* > )[\w.-]+/g);
  expect(files).toEqual(['rclone.env', 'secrets.yaml']);
  expect(read('.gitignore').split(/\r?\n/)).toEqual(expect.arrayContaining(files!.map((file) => `/${file}`)));
});
