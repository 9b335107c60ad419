/**
 * Prepares a release: `npm run release -- 0.14.0`. It updates the files, commits and tags. It does
 * not push or publish, but prints how to.
 */
import { release } from './release.ts';

const [version, ...rest] = process.argv.slice(2);
if (version === undefined || version.startsWith('-') || rest.length > 0) {
  console.error('usage: npm run release -- <version>, such as 0.14.0');
  process.exit(1);
}
try {
  release(process.cwd(), version);
  console.log(`v${version} is committed and tagged.`);
  console.log('Look at it with "git show", then publish it: git push --follow-tags');
} catch (error) {
  console.error(error instanceof Error ? error.message : error);
  process.exit(1);
}
