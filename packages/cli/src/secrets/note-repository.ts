import { existsSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { showName } from '../output/bytes.js';
import type { Output } from '../output/output.js';

/**
 * Prints a note for each new secret in a git repository. Writing a `.gitignore` is not safe here:
 * the directory may be the user's own, or be copied whole, as by `kubectl create secret`.
 */
export function noteRepository(output: Output, ...secrets: readonly string[]): void {
  for (const path of secrets.filter((each) => isInRepository(resolve(each))))
    output.note(`${showName(path)} is secret, and inside a git repository: make sure that git ignores it`);
}

function isInRepository(path: string): boolean {
  return existsSync(join(path, '.git')) || (dirname(path) !== path && isInRepository(dirname(path)));
}
