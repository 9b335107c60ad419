import { expect, it } from 'vitest';
import { createStyle } from './style.ts';
import { formatTable } from './table.ts';

it('aligns a table of 20,000 rows, and leaves out its empty columns', () => {
  const rows = Array.from({ length: 20_000 }, (_, at) => [String(at), '', 'x']);
  const lines = formatTable(['id', 'empty', 'name'], rows, createStyle(false)).split('\n');
  expect([lines[0], lines[1], lines.at(-1)]).toEqual(['id     name', '0      x', '19999  x']);
});
