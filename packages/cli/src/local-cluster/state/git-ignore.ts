/** Keeps the data and secrets of a local cluster out of the git repository that contains it. */
import { readdir, readFile, realpath, rm, writeFile } from 'node:fs/promises';
import { basename, join, resolve } from 'node:path';
import { CLUSTER_FILE } from './cluster-file.ts';

const FILE = '.gitignore';
const TEXT = '# The data and secrets of a local zkl cluster.\n*\n';
/** Matches that text, and the one in a directory of certificates. */
const OWN_TEXT = /^# .*\bzkl\b.*\n\*\n$/;
const CLUSTER_ENTRY = /^(?:cluster\.json.*|\w+\.lock.*|peer\.secret|policy\.yaml|tls|server-\d+(?:\.log(?:\.1)?)?)$/;

/**
 * Makes git ignore a cluster directory, unless that could hide the user's own files. An existing
 * `.gitignore` is kept.
 */
export async function addGitIgnore(directory: string): Promise<void> {
  const names = await readdir(directory);
  if (names.includes(FILE) || !(await isDedicated(directory, names))) return;
  await writeFile(join(directory, FILE), TEXT);
}

async function isDedicated(directory: string, names: readonly string[]): Promise<boolean> {
  if (basename(resolve(directory)) === '.zkl') return true;
  // An empty working directory is probably a new project.
  if ((await realpath(directory)) === (await realpath('.'))) return false;
  return names.length === 0 || (names.includes(CLUSTER_FILE) && names.every((name) => CLUSTER_ENTRY.test(name)));
}

/** Removes the file that zkl wrote, if there is nothing left to ignore. */
export async function removeGitIgnore(directory: string): Promise<void> {
  const text = await readFile(join(directory, FILE), 'utf8').catch(() => '');
  if (OWN_TEXT.test(text) && (await readdir(directory)).length === 1) await rm(join(directory, FILE));
}
