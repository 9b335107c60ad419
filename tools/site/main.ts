/** `npm run site`: the lab and the documentation as static pages. */
import { Command } from 'commander';
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { buildSite } from './build-site.js';

const OWN_FOLDER = '_site';

const program = new Command('npm run site --')
  .description('Builds the lab and the documentation as static pages.')
  .option('--out <folder>', `where to; only ${OWN_FOLDER} is emptied first`, OWN_FOLDER)
  .option('--sources <url>', 'where links to code lead; without it, to copies on the site')
  .parse();
const { out, sources } = program.opts<{ out: string; sources?: string }>();
if (sources !== undefined && !/^https?:\/\//.test(sources))
  program.error('--sources takes an address that begins with https://');

try {
  const site = await buildSite(sources);
  if (out === OWN_FOLDER) rmSync(out, { recursive: true, force: true });
  for (const [path, content] of site) {
    mkdirSync(dirname(join(out, path)), { recursive: true });
    writeFileSync(join(out, path), content);
  }
  console.log(`${site.size} files are in ${out}. Open ${join(out, 'index.html')}, or put the folder on a web server.`);
} catch (error) {
  program.error(`The site was not made: ${(error as Error).message}`);
}
