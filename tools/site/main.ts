/** `npm run site`: the documentation, the API reference and the lab as static pages. */
import { Command, InvalidArgumentError } from 'commander';
import { cpSync, rmSync } from 'node:fs';
import { buildSite } from './build-site.ts';

const DEFAULT_OUT = '_site';

function parseUrl(text: string): string {
  if (!/^https?:\/\//.test(text) || !URL.canParse(text))
    throw new InvalidArgumentError('Expected an address that begins with https://');
  return text.replace(/\/*$/, '/');
}

const program = new Command('npm run site --')
  .description('Builds the documentation, the API reference and the lab as static pages.')
  .option('--out <directory>', `output directory; only ${DEFAULT_OUT} is emptied first`, DEFAULT_OUT)
  .option('--sources <url>', 'base URL of links to source files; without it, the site includes copies', parseUrl)
  .option('--url <url>', 'public URL of the site, which link previews need for their image', parseUrl)
  .parse();
const { out, sources, url } = program.opts<{ out: string; sources?: string; url?: string }>();

try {
  const built = await buildSite({ sourcesUrl: sources, siteUrl: url });
  if (out === DEFAULT_OUT) rmSync(out, { recursive: true, force: true });
  cpSync(built, out, { recursive: true });
  console.log(`The site is in ${out}. Serve that directory with any web server, under any path.`);
} catch (error) {
  program.error(`The site was not built: ${(error as Error).message}`);
}
