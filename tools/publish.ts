/**
 * Publishes a release: `npm run publish:all -- [options of npm publish]`. Needs a build. See
 * docs/internals/releases.md.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { packOne } from './packages.ts';
import { publishAll } from './release/publish.ts';

/** GitHub shows lines with its prefix in the summary of a run that has succeeded. */
const WARNING = process.env['GITHUB_ACTIONS'] === 'true' ? '::warning::' : 'Warning: ';

const directory = mkdtempSync(join(tmpdir(), 'zkl-single-'));
try {
  // Pack first, so that a failed build publishes nothing.
  const { filename } = await packOne(directory);
  for (const [name, outcome] of await publishAll(join(directory, filename), process.argv.slice(2), 'inherit')) {
    if (outcome === 'exists') console.log(`${name} was skipped: the registry has this version.`);
    if (outcome === 'hidden')
      console.warn(
        `${WARNING}${name} was skipped: the registry has this version, but does not show it yet. ` +
          `Check \`npm view ${name} versions\` before you announce the release.`,
      );
    if (outcome === 'failed')
      console.warn(`${WARNING}Publishing ${name} failed: see npm's error above. The @zkl packages work without it.`);
  }
} catch (error) {
  console.error(error instanceof Error ? error.message : error);
  process.exitCode = 1;
} finally {
  rmSync(directory, { recursive: true, force: true });
}
