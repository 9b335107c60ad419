import { cpSync, mkdirSync, mkdtempSync, readdirSync, realpathSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';

const NOT_COPIED = /(?:^|[\\/])(?:node_modules|dist|reports|\.git|\.nx|\.zkl)$/;

/**
 * Makes a temporary copy of the checkout the current directory. A mutant that writes or deletes the
 * wrong relative path then does no harm, and edits do not disturb a run.
 */
export function enterCopyOfCheckout(): void {
  const directory = realpathSync(mkdtempSync(join(tmpdir(), 'zkl-')));
  process.once('exit', () => rmSync(directory, { recursive: true, force: true }));
  const copy = join(directory, 'checkout');
  cpSync('.', copy, { recursive: true, filter: (path) => !NOT_COPIED.test(path) });
  mkdirSync(join(copy, 'node_modules'));
  for (const name of readdirSync('node_modules')) {
    const [from, to] = [resolve('node_modules', name), join(copy, 'node_modules', name)];
    // The links to the workspaces are relative, so their copies point into the copy.
    if (name === '@zkl') cpSync(from, to, { recursive: true, verbatimSymlinks: true });
    else if (name === '.bin' || !name.startsWith('.')) symlinkSync(from, to);
  }
  process.chdir(copy);
  // A killed test process leaves its data directories behind.
  process.env['TMPDIR'] = directory;
}
