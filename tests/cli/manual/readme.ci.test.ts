import { mkdtemp, readFile, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { ProcessCluster } from '@zkl/cli/cluster';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { startLocalCluster } from '../../support/local-cluster.ts';
import { run, zkl } from '../run-zkl.ts';
import { typeIntoShell } from '../type-into-shell.ts';

/** Runs the commands and programs of the README and the tour exactly as they are written. */
const root = new URL('../../../', import.meta.url);
const page = (name: string): Promise<string> => readFile(new URL(name, root), 'utf8');
const typed = (text: string): string[] => [...text.matchAll(/^zkl> (.+)$/gm)].map((match) => match[1]!);
const blocks = (text: string, language: string): string[] =>
  [...text.matchAll(new RegExp(`^ *\`\`\`${language}\n(.*?)^ *\`\`\``, 'gms'))].map((match) => match[1]!);

let parent: string;
let cluster: ProcessCluster;
beforeAll(async () => {
  parent = await mkdtemp(join(tmpdir(), 'zkl-readme-'));
  await symlink(fileURLToPath(new URL('node_modules', root)), join(parent, 'node_modules'));
  cluster = await startLocalCluster({ size: 3, folder: join(parent, '.zkl') });
});
afterAll(async () => {
  await cluster[Symbol.asyncDispose]();
  await rm(parent, { recursive: true });
});

const shell = (lines: readonly string[]) =>
  zkl(['--json', '--folder', cluster.folder], { stdin: `${lines.join('\n')}\n` });

/** The events that the shell's watches printed. */
const watched = (answers: readonly Record<string, unknown>[]): string[] =>
  answers.filter(({ command }) => command === 'watch').map(({ event, path }) => `${String(event)} ${String(path)}`);

const TOUR_EVENTS = [
  'created /crew/anna',
  'set /crew/anna',
  'created /crew/ben',
  expect.stringMatching(/^created \/crew\/log-\d{10}$/) as string,
  'deleted /crew/anna',
];

test('the five-minute selection of the tour runs without an error', async () => {
  // The selection consists of the numbered sections that the introduction links to.
  const [introduction = '', ...all] = (await page('docs/tour.md')).split(/^## /m);
  const sections = all.filter((section) => introduction.includes(`](#${parseInt(section, 10)}-`));
  const lines = typed(sections.join(''));
  expect(lines.length).toBeGreaterThan(12);
  const done = await shell(lines);
  const answers = done.json();
  expect(answers.filter(({ ok }) => ok !== true)).toEqual([]);
  expect([done.code, done.stderr]).toEqual([0, '']);
  const guesses = answers.filter(({ command }) => command === 'guess');
  expect(guesses.map(({ matched }) => matched)).toEqual([false, true]);
  const reads = answers.filter(({ command }) => command === 'read');
  expect(reads.map(({ value }) => value)).toEqual(['two', 'two']);
  expect(answers.filter(({ event }) => event !== undefined).map(({ event }) => event)).toContain('elected');
  expect(watched(answers)).toEqual(TOUR_EVENTS);
  expect(answers.find(({ command }) => command === 'lock')).toMatchObject({ event: 'acquired', path: '/locks/galley' });
});

test('every command of the guided tour does what the tour says, including the expected errors', async () => {
  const answers = await typeIntoShell(['--folder', cluster.folder], typed(await page('docs/tour.md')));
  const refused = answers.filter(({ ok }) => ok !== true) as { command: string; error: { code: string } }[];
  expect(refused.map(({ command, error }) => [command, error.code])).toEqual([
    ['write', expect.stringMatching(/^NO_(QUORUM|LEADER)$/)],
    ['set', 'BAD_VERSION'],
  ]);
  const of = (name: string) => answers.filter(({ command }) => command === name);
  expect(of('guess').map(({ matched }) => matched)).toEqual([false, true]);
  expect(of('read').map(({ value }) => value)).toEqual(['two', 'two', 'two', 'two']);
  expect(of('cluster restart').map(({ serving }) => serving)).toHaveLength(2);
  // All servers serve again, and have the same digest.
  const last = of('status').slice(-3);
  expect(last.map(({ serving }) => serving)).toEqual([true, true, true]);
  expect(new Set(last.map(({ comparedDigest }) => comparedDigest)).size).toBe(1);
  expect(watched(answers)).toEqual(TOUR_EVENTS);
  const sessions = of('session');
  expect(sessions.map(({ state }) => state)).toEqual(['connected', 'closed']);
  expect(of('ls').map(({ children, descendants }) => children ?? descendants)).toEqual([3, 1, 0, 2]);
  expect(of('txn').map(({ committed, branch }) => [committed, branch])).toEqual([
    [true, 'then'],
    [true, 'then'],
  ]);
  expect(of('lock')[0]).toMatchObject({ event: 'acquired' });
});

test("the README's transcript keeps its value when the leader is killed", async () => {
  const done = await shell([...typed(await page('README.md')), 'cluster restart']);
  const answers = done.json();
  expect([done.code, done.stderr]).toEqual([0, '']);
  expect(answers.map(({ event }) => event)).toContain('elected');
  expect(answers.filter(({ command }) => command === 'guess')).toMatchObject([{ matched: true }]);
});

test.each([
  ['README.md', 'Use it in a service', 'js', /^token \d+\nleading with \{ beta: false \}\n$/],
  ['README.md', 'Embed a server', 'js', /^hello\n$/],
  ['docs/operating/embedded.md', 'A single server', 'ts', /^\d+ leading\n$/],
])('the program in %s under "%s" runs', async (name, heading, language, printed) => {
  const section = (await page(name)).split(/^#+ /m).find((text) => text.startsWith(`${heading}\n`))!;
  const programs = blocks(section, language);
  expect(programs).toHaveLength(1);
  const directory = await mkdtemp(join(parent, 'program-'));
  const file = join(directory, `${basename(name, '.md')}.m${language}`);
  const local = programs[0]!
    .replace('createClient()', `createClient('${cluster.endpoints.join(',')}')`)
    // The single package has this entry, which the repository's own client does not.
    .replace("'@zkl/client-sdk/server'", "'@zkl/server'")
    .replace(/dataDir: '[^']*'/, `dataDir: '${join(directory, 'data')}'`);
  await writeFile(file, local);
  const done = await run(file, []);
  expect([done.code, done.stderr]).toEqual([0, '']);
  expect(done.stdout).toMatch(printed);
});
