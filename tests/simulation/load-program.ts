/** Finds the programs of the manual and of the examples, as files that a simulated process runs. */
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import * as sdk from '@zkl/client-sdk';
import * as fencing from '@zkl/client-sdk/recipes/fencing';
import * as leaderElection from '@zkl/client-sdk/recipes/leader-election';
import * as lock from '@zkl/client-sdk/recipes/lock';
import * as partitions from '@zkl/client-sdk/recipes/partitions';
import * as server from '@zkl/server';
import { afterAll } from 'vitest';
import * as zod from 'zod';
import { blocksOf } from '../cli/manual/follow-page.ts';

/** The packages that a user would have installed. Here they come from their sources. */
export const modules = {
  '@zkl/client-sdk': sdk,
  '@zkl/client-sdk/recipes/fencing': fencing,
  '@zkl/client-sdk/recipes/leader-election': leaderElection,
  '@zkl/client-sdk/recipes/lock': lock,
  '@zkl/client-sdk/recipes/partitions': partitions,
  '@zkl/server': server,
  zod,
};

export const inRepository = (path: string): URL => new URL(`../../${path}`, import.meta.url);

// It is inside the repository, so that vitest can resolve the imports of a saved file.
const reports = fileURLToPath(inRepository('reports'));
mkdirSync(reports, { recursive: true });
const directory = mkdtempSync(join(reports, 'programs-'));
afterAll(() => rmSync(directory, { recursive: true }));

/** The first code block of a page that contains `marker`. */
export const blockOf = (page: string, marker: string): string =>
  blocksOf(readFileSync(inRepository(page), 'utf8')).find(({ text }) => text.includes(marker))!.text;

/** Saves files in a new directory, and returns the path of the first. */
export function save(files: Readonly<Record<string, string>>): string {
  const own = mkdtempSync(join(directory, 'app-'));
  for (const [name, text] of Object.entries(files)) writeFileSync(join(own, name), text);
  return join(own, Object.keys(files)[0]!);
}

/** Saves a code block under the name in its first line. */
export function fileOf(page: string, marker: string): string {
  const text = blockOf(page, marker);
  return save({ [/^\/\/ (\S+)\n/.exec(text)?.[1] ?? 'main.ts']: text });
}
