import { spawn, spawnSync, type ChildProcess, type SpawnOptions } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

export const ROOT = fileURLToPath(new URL('../..', import.meta.url));

/** Options for an `expect.poll` whose every check starts a process. */
export const PATIENTLY = { timeout: 120_000, interval: 200 };

export const readSource = (path: string): string => readFileSync(join(ROOT, path), 'utf8');

export const succeeds = (script: string): boolean => spawnSync('sh', ['-c', script]).status === 0;

export const report = (text: string): void => void process.stderr.write(`${text}\n`);

export interface Started {
  readonly child: ChildProcess;
  readonly stdout: () => string;
  /** Returns the process's stdout and stderr so far. */
  readonly log: () => string;
  readonly ended: Promise<number | null>;
}

export function start([program = '', ...args]: readonly string[], options: SpawnOptions = {}): Started {
  const child = spawn(program, args, options);
  let [stdout, log] = ['', ''];
  child.stdout?.on('data', (text) => (stdout += String(text)));
  for (const stream of [child.stdout, child.stderr]) stream?.on('data', (text) => (log += String(text)));
  child.on('error', ({ message }) => (log += message));
  return { child, stdout: () => stdout, log: () => log, ended: new Promise((done) => child.once('close', done)) };
}

export function kill({ child, ended }: Started, signal: NodeJS.Signals = 'SIGKILL'): Promise<number | null> {
  child.kill(signal);
  return ended;
}

/** Returns the PID of the process inside a sandbox, because bubblewrap does not forward signals. */
export function childOf({ child: { pid, exitCode, signalCode } }: Started): number | undefined {
  if ((exitCode ?? signalCode) !== null) return undefined;
  return Number(readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8')) || undefined;
}

/**
 * Waits for a program to exit, and returns its stdout. Throws with its output unless it exits with
 * 0.
 */
export async function outputOf({ child, stdout, log, ended }: Started): Promise<string> {
  const code = await ended;
  if (code !== 0) throw new Error(`exit code ${code} of ${child.spawnargs.slice(-6).join(' ')}\n${log()}`);
  return stdout().trim();
}

export const run = (words: readonly string[], options?: SpawnOptions): Promise<string> =>
  outputOf(start(words, options));

/** Returns the code blocks under a heading of docs/operating, with continued lines joined. */
export function blocksOf(page: string, heading: string, language = 'sh'): string[] {
  const sections = readSource(`docs/operating/${page}.md`).split(/^##+ /m);
  const section = sections.find((text) => text.startsWith(`${heading}\n`)) ?? '';
  const blocks = [...section.matchAll(/^```(\w+)\n(.*?)\n```/gms)].filter((block) => block[1] === language);
  if (blocks.length === 0) throw new Error(`${page}.md has no ${language} below "${heading}"`);
  return blocks.map((block) => block[2]!.replaceAll(/\\\n */g, ''));
}

/** Returns the environment, entry point and user that the Dockerfile declares. */
export function imageSettings(): { env: Record<string, string>; entrypoint: string[]; user: string } {
  const text = readSource('deploy/image/Dockerfile');
  const variables = [...text.matchAll(/^ENV (\w+)="?(.*?)"?$/gm)];
  return {
    env: Object.fromEntries(variables.map(([, name = '', value = '']) => [name, value])),
    entrypoint: JSON.parse(/^ENTRYPOINT (.*)/m.exec(text)![1]!) as string[],
    user: /^USER (.*)/m.exec(text)![1]!,
  };
}
