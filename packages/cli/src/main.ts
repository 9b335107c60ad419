/**
 * The `zkl` command line. It parses the arguments against the table in `commands/`, then runs one
 * command or opens the shell (`shell/`). Results and errors go through `output/`, as text or JSON,
 * and the exit code tells scripts whether a write may have been applied.
 */

import { statSync } from 'node:fs';
import manifest from '../package.json' with { type: 'json' };
import { ACCESS_FILES } from './framework/credentials.ts';
import { ensureInitProcess } from './child-process/init-process.ts';
import { commandTable } from './commands/command-table.ts';
import { Connection } from './framework/context.ts';
import { TerminationSignals } from './framework/termination-signals.ts';
import { parseInvocation } from './framework/arguments/parse-invocation.ts';
import { toSettings } from './framework/arguments/resolve-settings.ts';
import { handleRequest } from './completion/handle-request.ts';
import { COMPLETE_COMMAND } from './completion/shell-scripts.ts';
import { checkArguments } from './input/check-argument-encoding.ts';
import { requireDashes } from './framework/arguments/require-double-dash.ts';
import { EXIT_INTERRUPTED, EXIT_OK, EXIT_UNKNOWN } from './output/explain-error.ts';
import { Output } from './output/output.ts';
import { wantsColors } from './output/style.ts';
import { historyPath } from './shell/history-file.ts';
import { runCommand } from './shell/run-invocation.ts';
import { showError } from './output/show-error.ts';
import { runShell } from './shell/shell.ts';

/** The parts of `process` that the command line uses. */
export interface Environment {
  readonly stdin: NodeJS.ReadStream;
  readonly stdout: NodeJS.WriteStream;
  readonly stderr: NodeJS.WriteStream;
  readonly variables: NodeJS.ProcessEnv;
}

/**
 * Runs one command, or opens a shell if none is given.
 *
 * @param words - The arguments after the program name.
 * @returns The exit code.
 */
export async function main(words: readonly string[], environment: Environment): Promise<number> {
  const { stdout, stderr, variables } = environment;
  if (words[0] === COMPLETE_COMMAND) return printCompletions(words.slice(1), environment);
  const colors = wantsColors({ isTTY: stdout.isTTY, environment: variables });
  // Look for --json before parsing, so that usage errors are also printed as JSON.
  let output = new Output({ json: words.includes('--json'), colors, streams: { out: stdout, error: stderr } });
  try {
    await checkArguments(words);
    requireDashes(commandTable, words, variables);
    const parsed = parseInvocation(commandTable, words, { where: 'oneShot', version: manifest.version, colors });
    if ('printed' in parsed) {
      output.raw(parsed.printed);
      return EXIT_OK;
    }
    output = output.withJson(parsed.globals.json === true);
    const programAt = parsed.spec?.argTypes?.indexOf('program') ?? -1;
    const warning = programAt >= 0 && parsed.args.length > programAt ? ensureInitProcess() : undefined;
    if (warning !== undefined) stderr.write(`${warning}\n`);
    await using connection = new Connection(toSettings(parsed.globals, variables));
    connection.onClusterReplaced = (message) =>
      output.error({ error: { code: 'CLUSTER_REPLACED', message } }, () => output.style.warn(message));
    using interruptions = new TerminationSignals();
    const { signal } = interruptions;
    const { spec, args, options, globals } = parsed;
    if (spec) {
      const context = { connection, output, signal, interruptions, timeoutMs: globals.timeout };
      return await runCommand(spec, context, args, options);
    }
    // A closed standard output ends the process with this code, in the middle of a script.
    process.exitCode = EXIT_UNKNOWN;
    const code = await openShell(connection, output, environment, signal);
    process.exitCode = undefined;
    return signal.aborted && code === EXIT_OK ? EXIT_INTERRUPTED : code;
  } catch (error) {
    return showError(output, error, { isWrite: false });
  } finally {
    // npx erases an unfinished line when it exits.
    if (output.isTerminal) output.endLine();
  }
}

/** Runs a shell on the terminal, or on piped input. Aborting the signal closes it. */
export async function openShell(
  connection: Connection,
  output: Output,
  environment: Environment,
  signal: AbortSignal,
): Promise<number> {
  const { stdin, stdout, variables } = environment;
  return runShell({
    table: commandTable,
    connection,
    output,
    signal,
    version: manifest.version,
    input: stdin,
    screen: stdout,
    interactive: stdin.isTTY && stdout.isTTY,
    historyFile: historyPath(variables),
  });
}

/** Answers a Tab in bash, zsh or fish. */
async function printCompletions(request: readonly string[], { stdout, variables }: Environment): Promise<number> {
  let connection: Connection | undefined;
  const lines = await handleRequest(request, {
    table: commandTable,
    variables,
    connect: async (flags, lineVariables) => {
      const parsed = parseInvocation([], flags, { where: 'oneShot', version: manifest.version, colors: false });
      const settings = toSettings('globals' in parsed ? parsed.globals : {}, lineVariables);
      // Reading a named pipe would block, or take a secret that is meant for the command itself.
      for (const file of ACCESS_FILES.flatMap(({ key }) => settings.access?.[key] ?? []))
        if (!statSync(file).isFile()) throw new Error(`${file} is not a regular file`);
      // Any server can list names, and checking `--server` would take another request.
      connection = new Connection({ ...settings, server: undefined });
      return connection.client();
    },
  });
  stdout.write(lines.map((line) => `${line}\n`).join(''));
  void connection?.reset().catch(() => undefined);
  return EXIT_OK;
}
