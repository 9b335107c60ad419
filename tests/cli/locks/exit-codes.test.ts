// @module-tag posix
// Tests how the commands that run a program report its end. They run in this process, which is much
// cheaper than starting `zkl`, and lets mutation testing reach them.
import { existsSync, readFileSync } from 'node:fs';
import { PassThrough } from 'node:stream';
import { text } from 'node:stream/consumers';
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import { type Environment, main } from '../../../packages/cli/src/main.ts';
import { Cleanup } from '../../support/cleanup.ts';
import { type Site, startSite } from '../transfer/transfer-site.ts';

const cleanup = new Cleanup();
let site: Site;
beforeAll(async () => void (site = await startSite(cleanup)));
afterAll(() => cleanup[Symbol.asyncDispose]());
afterEach(() => void (process.exitCode = undefined));

const POLL = { interval: 5 };
const entriesOf = async (path: string): Promise<string[]> => Object.keys(await site.dump(path)).slice(1);

/** Starts a command. Its script can write to the file `$0`. */
function start(words: string[], script?: string) {
  const [file, abort] = [site.directory + site.newPath(), new AbortController()];
  const program = script === undefined ? [] : ['--', 'sh', '-c', script, file];
  let printed = '';
  const ended = site.run([...words, ...program], { abort, onOutput: (text) => (printed += text) });
  return {
    ended,
    hasPrinted: (text: string) => expect.poll(() => printed, POLL).toContain(text),
    hasWritten: (text: string) => expect.poll(() => existsSync(file) && readFileSync(file, 'utf8'), POLL).toBe(text),
    interrupt: () => {
      abort.abort();
      return ended;
    },
  };
}

describe.each([['lock'], ['elect'], ['watch', '--count', '1']])('`%s`', (name, ...flags) => {
  async function expectExit(script: string, code: number): Promise<void> {
    const path = await site.tree({});
    const command = start([name, path, ...flags], `echo >>"$0"; ${script}`);
    await command.hasWritten('\n');
    await site.client.set(path, 'changed');
    expect(await command.ended).toMatchObject({ code, stdout: '' });
    expect(await entriesOf(path)).toEqual([]);
  }

  test('exits with the code of its program', () => expectExit('exit 7', 7));

  test.each([
    ['exit 0', 0],
    ['kill -TERM $$', 143],
  ])('with a program that ends by `%s` exits with %i', expectExit);

  test('exits with 1 if the program cannot be started', async () => {
    const { code, stderr } = await site.run([name, await site.tree({}), '--', `${site.directory}/missing`]);
    expect([code, stderr]).toEqual([1, expect.stringContaining('COMMAND_NOT_STARTED')]);
  });

  test('passes an interruption on to the program', async () => {
    const command = start([name, await site.tree({})], 'echo >"$0"; exec sleep 60');
    await command.hasWritten('\n');
    // This is the code if a closed standard output makes `zkl` exit now.
    expect(process.exitCode).toBe(1);
    expect((await command.interrupt()).code).toBe(name === 'watch' ? 0 : 130);
  });
});

describe('`lock`', () => {
  test.each([
    [['--wait', '0'], 1, /LOCK_TAKEN.* is taken/],
    [['--wait', '20ms', '-E', '9'], 9, /LOCK_TAKEN.* timed out/],
    [['--wait', '0', '-E', '0', '--quiet'], 0, /^$/],
    [['--wait', '0', '-E', '0', '--quiet', '--json'], 0, /LOCK_TAKEN/],
    [['-E', '9'], 2, /without --wait/],
    [['--wait', '0', '--shared'], 7, /^holding/],
    [['--shared', '--quiet'], 7, /^$/],
  ])('with %j exits with %i while a reader holds the lock', async (flags, code, printed) => {
    const path = site.newPath();
    const reader = start(['lock', path, '--shared']);
    await reader.hasPrinted('held until Ctrl-C');
    const result = await start(['lock', path, ...flags], 'exit 7').ended;
    expect([result.code, result.stdout + result.stderr]).toEqual([code, expect.stringMatching(printed)]);
    expect(await reader.interrupt()).toMatchObject({ code: 0, stdout: expect.stringMatching(/^holding/) as string });
  });

  test('does not report an interrupted wait as a lock that is taken', async () => {
    const path = site.newPath();
    const holder = start(['lock', path, '--json']);
    await holder.hasPrinted('"acquired"');
    const waiter = start(['lock', path, '--wait', '1m', '-E', '0'], 'exit 7');
    await expect.poll(() => entriesOf(path), POLL).toHaveLength(2);
    expect((await waiter.interrupt()).code).toBe(130);
    await holder.interrupt();
  });
});

test.each([
  ['lock', undefined, 1, /HOLD_LOST.* was lost \(/],
  ['lock', 'exec sleep 60', 1, /^holding.*\nHOLD_LOST.* the command was killed/],
  ['elect', '[ -e "$0" ] && exit 7; echo >"$0"; exec sleep 60', 7, /^elected[^]*rejoining the election/],
])('`%s` with the program `%s` exits with %i after it loses its entry', async (name, script, code, printed) => {
  const path = site.newPath();
  const command = start([name, path], script);
  await (name === 'elect' ? command.hasWritten('\n') : command.hasPrinted('fencing token'));
  await site.client.delete(`${path}/${(await entriesOf(path))[0]}`);
  expect(await command.ended).toMatchObject({ code, stderr: expect.stringMatching(printed) as string });
});

test('`elect` does not rejoin the election if it is interrupted and then deposed', async () => {
  const path = site.newPath();
  const command = start(['elect', path], `trap 'echo ignored >"$0"' INT; echo >"$0"; while :; do sleep 1; done`);
  await command.hasWritten('\n');
  void command.interrupt();
  await command.hasWritten('ignored\n');
  await site.client.delete(`${path}/${(await entriesOf(path))[0]}`);
  const { code, stderr } = await command.ended;
  expect([code, stderr]).toEqual([1, expect.stringMatching(/^elected.*\nHOLD_LOST/)]);
});

describe('`watch`', () => {
  test.each([
    ['text', 'a', '1 0 1'],
    ['a zero byte', '\0', '0 0 1'],
    ['100,000 bytes', 'a'.repeat(100_000), '100000 0 100000'],
    ['more', 'a'.repeat(100_001), '0 0 100001'],
  ])('passes a value of %s as input, and as a variable if it can', async (_, value, lengths) => {
    const path = await site.tree({ '.': value });
    const command = start(['watch', path], 'echo ${#ZKL_VALUE} $ZKL_VERSION $(wc -c) >"$0"; exit 7');
    await command.hasPrinted('exit code 7');
    await command.hasWritten(`${lengths}\n`);
    expect((await command.interrupt()).code).toBe(0);
  });

  test('with --restart terminates a run for the next one, and exits with the code of the last', async () => {
    const path = await site.tree({});
    const script = '[ -e "$0" ] && exit 7; echo >"$0"; exec sleep 60';
    const command = start(['watch', path, '--restart', '--count', '1', '--json'], script);
    await command.hasWritten('\n');
    await site.client.set(path, 'changed');
    const { code, lines } = await command.ended;
    const runs = lines().filter(({ event }) => event === 'run' || event === 'ended');
    expect([code, ...runs.map(({ event, exitCode }) => exitCode ?? event)]).toEqual([7, 'run', 143, 'run', 7]);
  });
});

describe('`schedule`', () => {
  const job = (path = site.newPath()) => ['schedule', 'job', '--path', path, '--cron', '0 0 29 2 *'];

  test.each([
    ['exit 0', 'finished job'],
    ['exit 7', 'exited with code 7'],
    ['kill -TERM $$', 'was killed by SIGTERM'],
    ['trap "exit 0" INT; echo >"$0"; while sleep 1; do :; done', 'started job'],
  ])('reports a run of `%s` as: %s', async (script, printed) => {
    const path = site.newPath();
    const command = start(job(path), script);
    await command.hasPrinted('scheduled job');
    expect((await site.run(['schedules', 'run', 'job', '--path', path])).code).toBe(0);
    await command.hasPrinted(printed);
    if (script.startsWith('trap')) await command.hasWritten('\n');
    const { code, stderr } = await command.interrupt();
    expect([code, stderr.includes('finished job')]).toEqual([0, script === 'exit 0']);
  });

  test.each([
    ['no expression', () => ['schedule', 'job', '--', 'sh'], 2],
    ['a missing program', () => [...job(), '--', 'zkl-no-such-program'], 1],
    ['a directory as its program', () => [...job(), '--', site.directory], 1],
    ['a file that is not executable', async () => [...job(), '--', `${await site.files({ a: '' })}/a`], 1],
  ])('exits at once with %s', async (_, words, code) => {
    expect((await site.run(await words())).code).toBe(code);
  });
});

describe('in a shell, whose session stays open,', () => {
  async function runScript(...lines: string[]): Promise<string> {
    const stdout = new PassThrough();
    const environment = { stdin: new PassThrough().end(lines.join('\n')), stdout, stderr: stdout, variables: {} };
    const code = await main(['--endpoints', site.endpoint], environment as unknown as Environment);
    return `${await text(stdout.end())}exit ${code}`;
  }

  test('a lock is released when its program or its job ends', async () => {
    const lock = `lock ${site.newPath()} --wait 0`;
    // `cat` would wait for ever if it inherited the standard input.
    const printed = await runScript(`${lock} -- cat`, lock, 'stop 1', `${lock} -- true`);
    expect(printed).toMatch(/job 1 holds the lock[^]*exit 0$/);
  });
});
