import { expect, it } from 'vitest';
import { findDeadLinks } from './dead-links.ts';

function check(html: string): string[] {
  const files: Record<string, string> = { 'index.html': '<h2 id="use">', 'guide/a.html': html, 'a.png': '' };
  return findDeadLinks(Object.keys(files), (path) => files[path]!);
}

it.each([
  '<a href="../index.html#use">',
  '<a href="../#use">',
  '<a id="here" href="#here">',
  '<img src="../a.png">',
  '<a href="https://example.org/">',
  '<link href="data:image/png,">',
  `<script>'<a href="none">'</script>`,
])('accepts %s', (html) => {
  expect(check(html)).toEqual([]);
});

it.each([
  ['<a class="x" href="b.html">', 'links to b.html, which does not exist'],
  ['<a href="/index.html">', 'links to /index.html, which does not exist'],
  ['<a href="../index.html#usage">', 'links to ../index.html#usage, an unknown anchor'],
  ['<a href="#use">', 'links to #use, an unknown anchor'],
  ['<script src="https://example.org/a.js"></script>', 'loads https://example.org/a.js from another host'],
])('reports %s', (html, problem) => {
  expect(check(html)).toEqual([`guide/a.html ${problem}`]);
});
