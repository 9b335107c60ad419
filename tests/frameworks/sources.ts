/**
 * The applications' files: the manual's code blocks, with additions that report to the test's
 * backend. Each file is a function of a version, which a save increments.
 */
import { blocksOf, readPage } from '../cli/manual/follow-page.ts';

export type Files = Readonly<Record<string, string>>;

const GUIDE = await readPage('docs/frameworks.md');
const NEST_README = await readPage('packages/nestjs/README.md');

/** An expression whose time does not come during a test. */
const RARE_CRON = `'0 0 1 ${((new Date().getMonth() + 6) % 12) + 1} *'`;

/** The code block whose first line is a comment with this file name. */
function blockOf(page: string, name: string): string {
  const block = blocksOf(page).find(({ text }) => text.startsWith(`// ${name}\n`));
  if (block === undefined) throw new Error(`the page has no code block ${name}`);
  return block.text;
}

function edit(text: string, ...edits: (readonly [from: string | RegExp, to: string])[]): string {
  return edits.reduce((before, [from, to]) => {
    const after = before.replace(from, to);
    if (after === before) throw new Error(`${from} is not in this code block:\n${before}`);
    return after;
  }, text);
}

const bodyOf = (version: number): string => `JSON.stringify({ pid: process.pid, version: ${version} })`;

const callOf = (path: string, version: number, signal = 'null'): string =>
  `await fetch(process.env.BACKEND_URL + '${path}', { method: 'POST', body: ${bodyOf(version)}, signal: ${signal} });`;

/** These files of the guide as they are printed, its jobs, and what it calls "your own code". */
export function guideFiles(names: readonly string[], version: number): Files {
  const jobs = edit(
    blockOf(GUIDE, 'jobs.ts'),
    ["'0 3 * * *'", RARE_CRON],
    ["method: 'POST',", `$& body: ${bodyOf(version)},`],
    ['startJobs(client: Client) {', '$& void lead(client);'],
  );
  return {
    ...Object.fromEntries(names.map((name) => [name, blockOf(GUIDE, name)])),
    'jobs.ts': `${jobs}
      import { leaderTerms } from '@zkl/client-sdk';
      async function lead(client: Client) {
        for await (const { signal } of leaderTerms(client, '/leader')) {
          ${callOf('/leader', version)}
          if (!signal.aborted) await new Promise((resolve) => signal.addEventListener('abort', resolve));
        }
      }`,
    'orders.ts': `export async function placeOrder() { ${callOf('/order', version)} return { version: ${version} }; }`,
  };
}

/** The README's application, whose methods call the backend, with the guide's two routes. */
export function nestFiles(version: number): Files {
  const controller = `
    import { Controller, Get, Inject, Post } from '@nestjs/common';
    import { jsonCodec, liveValue, type Client, type LiveValue } from '@zkl/client-sdk';
    import { InjectClient } from '@zkl/nestjs';

    @Controller()
    class Shop {
      @Inject(Jobs) jobs!: Jobs;
      @InjectClient() client!: Client;
      flags?: Promise<LiveValue<{ checkout: string }>>;

      @Get()
      async page() {
        this.flags ??= liveValue(this.client, '/config/flags', { schema: jsonCodec(), default: { checkout: 'old' } });
        return 'The checkout is ' + (await this.flags).value.checkout;
      }

      @Post('orders')
      async order() {
        await this.jobs.pay('1');
        return { version: ${version} };
      }
    }`;
  return {
    'main.ts': edit(blockOf(NEST_README, 'main.ts'), [/(app\.listen\(.*)\)/, '$1, process.env.HOST!)']),
    'app.module.ts': edit(
      blockOf(NEST_README, 'app.module.ts'),
      [/@Scheduled\('.*?'/, `@Scheduled(${RARE_CRON}`],
      [/async report\(.*\{\n/, `$& ${callOf('/report', version, 'arguments[0].signal')}`],
      [/async pay\(.*\{\n/, `$& ${callOf('/order', version)}`],
      [/async sendMails\(.*\{\n/, `$& ${callOf('/leader', version)}`],
      ['@Module({', `${controller}\n$& controllers: [Shop],`],
    ),
  };
}
