/** `npm run lab`: serves the lab on this machine and opens it, or writes it to a file. */
import { Command, InvalidArgumentError } from 'commander';
import { once } from 'node:events';
import { mkdir, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { dirname, resolve } from 'node:path';
import open from 'open';
import { LAB_URL } from '../../packages/simulator/src/shared/lab-link.ts';
import { buildPage } from './build-page.ts';

function portOf(text: string): number {
  if (!/^\d+$/.test(text) || Number(text) > 65_535) throw new InvalidArgumentError('A port is from 0 to 65535.');
  return Number(text);
}

/** The page is built for each request, so a reload shows the core as it is now. */
async function serve(port: number): Promise<string> {
  const server = createServer((_, response) => {
    buildPage().then(
      (page) => response.writeHead(200, { 'content-type': 'text/html', 'cache-control': 'no-store' }).end(page),
      (error: unknown) => response.writeHead(500, { 'content-type': 'text/plain; charset=utf-8' }).end(String(error)),
    );
  });
  await once(server.listen(port, '127.0.0.1'), 'listening');
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}/`;
}

const program = new Command('npm run lab --')
  .description('Opens the lab: a page on which a cluster runs, to be watched and broken.')
  .option('--port <n>', 'the port on 127.0.0.1; 0 takes a free one', portOf, Number(new URL(LAB_URL).port))
  .option('--no-open', 'start no browser')
  .option('--out <file>', 'write the page to one HTML file, and end')
  .parse();
const flags = program.opts<{ port: number; open: boolean; out?: string }>();

try {
  if (flags.out === undefined) {
    const url = await serve(flags.port);
    console.log(`The lab is at ${url}\nCtrl-C ends it.`);
    if (flags.open && process.stdout.isTTY) await open(url).catch(() => console.log('Open this address in a browser.'));
  } else {
    const file = resolve(process.env['INIT_CWD'] ?? '.', flags.out);
    await mkdir(dirname(file), { recursive: true });
    await writeFile(file, await buildPage());
    console.log(`The lab is in ${file}. Open it, or put it on any web server.`);
  }
} catch (error) {
  const { code, message } = error as NodeJS.ErrnoException;
  program.error(
    code === 'EADDRINUSE'
      ? `Port ${flags.port} is taken, perhaps by another lab. For a free one: npm run lab -- --port 0`
      : `The lab was not made: ${message}`,
  );
}
