import { fork, type ChildProcess } from 'node:child_process';
import { existsSync } from 'node:fs';
import { ServerError } from '../base/errors/server-error.ts';
import { SERVER_NODE_FLAGS } from '../base/process/nodejs-flags.ts';
import { childProgram, packageName } from './child-program.ts';

/** Flags of Node.js that set a policy for TLS or DNS, or that are needed to find packages. */
const SWITCH =
  /^--(?:tls-m(?:in|ax)-v|use-\w+-ca$|(?:enable|force)-fips$|openssl-(?:legacy|shared)-|(?:no-)?network-family-autoselection$|preserve-symlinks)/;
const WITH_VALUE = /^--(?:tls-cipher-list|openssl-config|dns-result-order)=/;
const YARN_PNP = /^--(?:require|experimental-loader)=.*\.pnp\.[\w.]+$/;

/** Starts the child's program. The process reports some failures to start as an `error` event. */
export async function spawnChild(): Promise<ChildProcess> {
  const program = await childProgram();
  if (!existsSync(program)) {
    throw new ServerError(
      'CONFIGURATION',
      `childProcess starts a file of the installed package, which a bundle does not contain: mark ${packageName} as external (esbuild: --external, webpack: externals, Next.js: serverExternalPackages), and deploy it in node_modules`,
    );
  }
  try {
    return fork(program, [], {
      execArgv: [...SERVER_NODE_FLAGS, ...inheritedFlags(process.env.NODE_OPTIONS ?? '', process.execArgv)],
      // With the last variable, which `node --watch` sets, Node.js would send messages of its own.
      env: {
        ...process.env,
        NODE_OPTIONS: undefined,
        UV_THREADPOOL_SIZE: undefined,
        WATCH_REPORT_DEPENDENCIES: undefined,
      },
      stdio: ['ignore', 'inherit', 'inherit', 'ipc'],
      serialization: 'advanced',
    });
  } catch (error) {
    throw cannotSpawn(error);
  }
}

export function cannotSpawn(cause: unknown): ServerError {
  const message = `cannot start a child process (${String(cause)}): allow this application to start Node.js, or remove the option childProcess`;
  return new ServerError('CONFIGURATION', message, { cause });
}

/** Selects the child's flags. The others would give it the application's debugger and preloads. */
export function inheritedFlags(nodeOptions: string, execArgv: readonly string[]): string[] {
  const quoted = nodeOptions.match(/(?:[^\s"]|"(?:\\.|[^"\\])*")+/g) ?? [];
  const words = [...quoted.map((word) => word.replace(/\\(["\\])|"/g, '$1')), ...execArgv];
  return words.flatMap((word, index) => {
    if (SWITCH.test(word)) return [word];
    const flag = word.includes('=') ? word : `${word}=${words[index + 1] ?? ''}`;
    return WITH_VALUE.test(flag) || YARN_PNP.test(flag) ? [flag] : [];
  });
}
