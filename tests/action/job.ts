/** Runs the steps of a job as GitHub's runner does on Linux: with its variables and its files. */
import { spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { chmodSync, cpSync, mkdirSync, readFileSync, realpathSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parse } from 'yaml';
import { runProgramSync } from '../../tools/run-program.ts';
import { nodeBinary } from '../../tools/test-matrix/node-binary.ts';
import { findFiles } from '../../tools/testing/tiers.ts';

type Values = Record<string, string>;

interface Action {
  readonly inputs: Record<string, { readonly default?: string }>;
  readonly runs: { readonly using: string; readonly main: string; readonly post: string };
}

export interface StepResult {
  readonly code: number | null;
  readonly log: string;
  readonly outputs: Values;
  readonly state: Values;
}

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
const ACTION = parse(readFileSync(join(ROOT, 'action.yml'), 'utf8')) as Action;
const NOBODY = process.getuid?.() === 0 ? { uid: 65_534, gid: 65_534 } : undefined;
/** All that a job finds on its PATH at first. Node.js and npm are not among them. */
const PROGRAMS = ['bash', 'sh', 'cat', 'curl', 'git', 'grep', 'id'];
const COMMAND_FILES = ['GITHUB_ENV', 'GITHUB_OUTPUT', 'GITHUB_PATH', 'GITHUB_STATE'];

const locate = (name: string): string => realpathSync(runProgramSync('sh', ['-c', `command -v ${name}`]).trim());

/** Creates a runner's directories in `root`. The action's has neither .git nor node_modules. */
export function installRunner(root: string): void {
  for (const file of findFiles(/^(?!\.git$)/)) cpSync(join(ROOT, file), join(root, 'action', file));
  cpSync(nodeBinary(ACTION.runs.using.replace('node', '')), join(root, 'externals/bin/node'));
  cpSync(process.execPath, join(root, 'setup-node/bin/node'));
  cpSync(join(locate('npm'), '../..'), join(root, 'setup-node/lib/node_modules/npm'), { recursive: true });
  for (const name of ['bin', 'home', 'temp', 'workspace']) mkdirSync(join(root, name));
  for (const name of PROGRAMS) symlinkSync(locate(name), join(root, 'bin', name));
  const registry = runProgramSync('npm', ['config', 'get', 'registry'], { cwd: root });
  writeFileSync(join(root, 'home/.npmrc'), `registry=${registry}`);
  runProgramSync('git', ['init', 'workspace'], { cwd: root });
  if (NOBODY)
    runProgramSync('chown', ['-R', `${NOBODY.uid}:${NOBODY.gid}`, 'home', 'temp', 'workspace'], { cwd: root });
}

/** Reads both forms of a command file: `name=value`, and `name<<delimiter`. */
function readValues(file: string): Values {
  const entries = readFileSync(file, 'utf8').matchAll(/^([\w-]+)(?:=(.*)|<<(.+)\n([^]*?)\n\3)$/gm);
  return Object.fromEntries([...entries].map(([, name, line, , lines]) => [name!, line ?? lines!]));
}

export class Job implements AsyncDisposable {
  readonly #root: string;
  readonly #variables: NodeJS.ProcessEnv;
  /** The variables of the pending post steps, in the order in which they run. */
  readonly #posts: Values[] = [];

  /** @param root - A directory that `installRunner` has filled. */
  constructor(root: string, variables: Values = {}) {
    const network = Object.entries(process.env).filter(([name]) => /^(?:https_proxy|NODE_EXTRA_CA_CERTS)$/i.test(name));
    this.#root = root;
    this.#variables = {
      ...Object.fromEntries(network),
      CI: 'true',
      GITHUB_ACTIONS: 'true',
      GITHUB_WORKSPACE: join(root, 'workspace'),
      HOME: join(root, 'home'),
      PATH: join(root, 'bin'),
      RUNNER_OS: 'Linux',
      RUNNER_TEMP: join(root, 'temp'),
      ...variables,
    };
  }

  /** A step that uses `actions/setup-node`, with this Node.js or the runner's older one. */
  async setUpNode(from: 'setup-node' | 'externals' = 'setup-node'): Promise<void> {
    await this.run('echo "$directory" >>"$GITHUB_PATH"', { directory: join(this.#root, from, 'bin') });
  }

  /** A step that uses the action. */
  async use(given: Readonly<Record<string, string | number | boolean>> = {}): Promise<StepResult> {
    const variables: Values = {};
    for (const [name, input] of Object.entries(ACTION.inputs))
      variables[`INPUT_${name.toUpperCase()}`] = String(given[name] ?? input.default ?? '');
    const result = await this.#runAction(ACTION.runs.main, variables);
    for (const [name, value] of Object.entries(result.state)) variables[`STATE_${name}`] = value;
    this.#posts.unshift(variables);
    return result;
  }

  /** A `run` step. Resolves with its output, and rejects if it fails. */
  async run(script: string, variables: Values = {}): Promise<string> {
    const { code, log } = await this.#step('bash', ['--norc', '-e', '-c', script], variables);
    if (code !== 0) throw new Error(`${script} ended with ${code}\n${log}`);
    return log.trim();
  }

  /** Runs the post steps. */
  async finish(): Promise<StepResult[]> {
    const results: StepResult[] = [];
    for (const variables of this.#posts.splice(0)) results.push(await this.#runAction(ACTION.runs.post, variables));
    return results;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.finish();
  }

  #runAction(file: string, variables: Values): Promise<StepResult> {
    return this.#step(join(this.#root, 'externals/bin/node'), [join(this.#root, 'action', file)], variables);
  }

  async #step(command: string, args: readonly string[], variables: Values): Promise<StepResult> {
    const files = Object.fromEntries(COMMAND_FILES.map((name) => [name, join(this.#root, 'temp', randomUUID())]));
    for (const file of Object.values(files)) {
      writeFileSync(file, '');
      chmodSync(file, 0o666);
    }
    const env = { ...this.#variables, ...variables, ...files };
    const cwd = join(this.#root, 'workspace');
    const child = spawn(command, args, { ...NOBODY, cwd, env, stdio: ['ignore', 'pipe', 'pipe'] });
    let log = '';
    for (const stream of [child.stdout, child.stderr])
      stream.setEncoding('utf8').on('data', (text: string) => (log += text));
    // Unlike `exit`, this event never comes if a server has inherited the step's output.
    const [code] = (await once(child, 'close')) as [number | null];

    Object.assign(this.#variables, readValues(files.GITHUB_ENV!));
    for (const directory of readFileSync(files.GITHUB_PATH!, 'utf8').split('\n').filter(Boolean))
      this.#variables.PATH = `${directory}:${this.#variables.PATH}`;
    return { code, log, outputs: readValues(files.GITHUB_OUTPUT!), state: readValues(files.GITHUB_STATE!) };
  }
}
