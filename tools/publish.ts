/**
 * Publishes a release: `npm run publish:all -- [options of npm publish]`. Needs a build. See
 * docs/internals/releases.md.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { packOne } from './packages.js';
import { publishAll } from './release/publish.js';

const directory = mkdtempSync(join(tmpdir(), 'zkl-single-'));
try {
  // Pack first, so that a failed build publishes nothing.
  const { filename } = await packOne(directory);
  publishAll(join(directory, filename), process.argv.slice(2), 'inherit');
} finally {
  rmSync(directory, { recursive: true, force: true });
}
