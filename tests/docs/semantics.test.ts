import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';

const DOCUMENT = 'docs/reference/semantics.md';

interface Row {
  readonly what: string;
  readonly file: string;
  /** Absent if the guarantee is the name of the test. */
  readonly name: string | undefined;
}

/** The rows that name a test: `| guarantee | file: name of the test |`. */
function rows(): Row[] {
  return readFileSync(DOCUMENT, 'utf8')
    .split('\n')
    .map(
      (line) =>
        /^\| (?<what>.*?) +\| (?<file>\S+\.test\.ts)(?:: (?<name>.*?))? +\|$/.exec(line)?.groups as Row | undefined,
    )
    .filter((row) => row !== undefined);
}

describe('the semantics page', () => {
  it('names a test in every row', () => {
    const lines = readFileSync(DOCUMENT, 'utf8').split('\n');
    const bodies = lines.filter((line) => line.startsWith('| ') && !/^\| (?:guarantee|-+)/.test(line));
    expect(rows()).toHaveLength(bodies.length);
    expect(bodies.length).toBeGreaterThan(50);
  });

  it.each(rows())(
    '$what',
    ({ what, file, name = what.replace('**zkl**: ', '').replace(/^./, (first) => first.toLowerCase()) }) => {
      const source = readFileSync(file, 'utf8').replaceAll("\\'", "'");
      expect(source).toContain(name);
    },
  );
});
