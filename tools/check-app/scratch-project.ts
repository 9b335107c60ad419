import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { delimiter, join, resolve } from 'node:path';
import { runProgram } from '../run-program.ts';

/** The command of each package manager that adds dependencies. npm 12 needs permission for git. */
export const ADD_COMMANDS = {
  npm: ['npm', 'install', '--allow-git=root'],
  pnpm: ['pnpm', 'add'],
  yarn: ['yarn', 'add'],
} as const;

export type Manager = keyof typeof ADD_COMMANDS;

/** Installed on demand, so that neither `npm ci` nor a git install waits for them. */
const TOOLS = {
  verdaccio: '6.10.4',
  pnpm: '12',
  yarn: '1',
};
const TOOLS_DIRECTORY = resolve('node_modules/.cache/check-app');
/** The registry's script. Run directly, it is a single process to kill, on Windows too. */
export const VERDACCIO = join(TOOLS_DIRECTORY, 'node_modules/verdaccio/bin/verdaccio');

/** Installs the registry and the other package managers, and puts them on the PATH. */
export async function installTools(): Promise<void> {
  mkdirSync(TOOLS_DIRECTORY, { recursive: true });
  writeFileSync(join(TOOLS_DIRECTORY, 'package.json'), JSON.stringify({ private: true, dependencies: TOOLS }));
  await runProgram('npm', ['install', '--ignore-scripts', '--no-audit'], { cwd: TOOLS_DIRECTORY });
  // `npm run` adds the repository's own commands, which would hide a command that is not installed.
  const path = (process.env['PATH'] ?? '').split(delimiter).filter((entry) => !entry.endsWith('.bin'));
  process.env['PATH'] = [join(TOOLS_DIRECTORY, 'node_modules', '.bin'), ...path].join(delimiter);
}

/** A user's project outside of the repository. It starts without dependencies. */
export class Project {
  readonly directory: string;
  readonly manager: Manager;
  /** The environment of the project's commands. */
  env: NodeJS.ProcessEnv;

  /** @param rename - Adapts programs that import the published names to the form that is tested. */
  constructor(directory: string, manager: Manager, rename: (text: string) => string = (text) => text) {
    this.directory = directory;
    this.manager = manager;
    this.env = {
      ...process.env,
      npm_config_audit: 'false',
      // A missing command must fail, not download a package from the public registry.
      npm_config_yes: 'false',
      // The default caches would return an older package with the same name and version.
      YARN_CACHE_FOLDER: `${directory}-cache/yarn`,
      XDG_CACHE_HOME: `${directory}-cache`,
      XDG_DATA_HOME: `${directory}-cache`,
    };
    mkdirSync(directory);
    for (const name of readdirSync('tools/check-app/app'))
      writeFileSync(join(directory, name), rename(readFileSync(join('tools/check-app/app', name), 'utf8')));
    writeFileSync(join(directory, 'package.json'), JSON.stringify({ name: 'app', private: true, type: 'module' }));
  }

  /** Runs a command in the project, and resolves with its standard output. */
  run(program: string, ...args: readonly string[]): Promise<string> {
    // Long enough for a git install on a busy machine.
    return runProgram(program, args, { cwd: this.directory, env: this.env, timeout: 900_000 });
  }

  add(...specifiers: readonly string[]): Promise<string> {
    const [program, ...args] = ADD_COMMANDS[this.manager];
    return this.run(program, ...args, ...specifiers);
  }
}
