import { readFileSync } from 'node:fs';
import { LEVEL_RELEASES } from '@zkl/wire';
import { expect, it } from 'vitest';
import { FORMAT_MAX, FORMAT_VERSION } from '../../packages/log-store/src/base/format.ts';

const releases = LEVEL_RELEASES.map((version) => version.replace(/\.0$/, ''));

/** The cells of the table rows that begin with a number, in the section with this heading. */
function numberedRows(page: string, heading: string): string[][] {
  const text = readFileSync(new URL(`../../docs/${page}`, import.meta.url), 'utf8');
  const section = text.split(/^## /m).find((part) => part.startsWith(heading)) ?? '';
  return (section.match(/^\| \d.*/gm) ?? []).map((row) => row.split(/\s*\|\s*/).slice(1, -1));
}

it('the table of formats has each format of a data directory, with the first release that reads it', () => {
  const rows = numberedRows('internals/data-format.md', 'Format versions');
  const formats = rows.map(([format, , release]) => [Number(format), release]);
  expect(formats).toEqual(releases.map((release, level) => [FORMAT_VERSION + level, release]));
  expect(formats.at(-1)?.[0]).toBe(FORMAT_MAX);
});

it('the table of feature levels has each level, with the release that introduced it', () => {
  const rows = numberedRows('operating/upgrade.md', 'Feature levels');
  expect(rows.map(([level, release]) => [Number(level), release])).toEqual([...releases.entries()]);
});
