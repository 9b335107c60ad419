import { readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { type Candidate, NAMES_MAX } from './candidate.js';

/**
 * Completes the name of a local file or directory.
 *
 * @param expand - Expands what the user's shell would expand in the directory part, such as `~`.
 */
export async function filesWith(
  prefix: string,
  type: 'file' | 'directory',
  expand = (directory: string): string => directory,
): Promise<Candidate[]> {
  const head = prefix.slice(0, prefix.lastIndexOf('/') + 1);
  const start = prefix.slice(head.length);
  if (start === '..') return [{ text: `${prefix}/`, isPartial: true }];
  const directory = expand(head) || '.';
  const entries = (await readdir(directory, { withFileTypes: true }).catch(() => []))
    .filter(({ name }) => name.startsWith(start) && (start !== '' || !name.startsWith('.')))
    .filter((entry) => type === 'file' || !entry.isFile())
    .sort((a, b) => (a.name < b.name ? -1 : 1));
  // Keeping the last name preserves the common prefix, which the shell inserts.
  entries.splice(NAMES_MAX, entries.length - NAMES_MAX - 1);
  const found = await Promise.all(
    entries.map(async ({ name }) => {
      const isPartial = (await stat(join(directory, name)).catch(() => undefined))?.isDirectory() ?? false;
      const dot = prefix === '' && name.startsWith('-') ? './' : '';
      return { text: `${dot}${head}${name}${isPartial ? '/' : ''}`, isPartial };
    }),
  );
  return found.filter(({ isPartial }) => isPartial || type === 'file');
}
