import type { Client } from '@zkl/client-sdk';
import { asText, escapeName } from '../../output/format-value.ts';
import { EXIT_OK } from '../../output/explain-error.ts';
import type { Output } from '../../output/output.ts';
import { formatZxid, hexZxid } from '../../base/format-zxid.ts';
import type { Context } from '../../framework/context.ts';
import type { WatchRunInput } from './watch-run-input.ts';
import type { CommandEnd, GuardedCommand } from '../../child-process/guarded-command.ts';
import { untilRegistered, type WatchRequest } from './watch-job.ts';
import { runUserCommand } from '../../child-process/user-command.ts';

/** Size limit for ZKL_VALUE, because Linux limits the size of an environment variable. */
const VARIABLE_BYTES_MAX = 100_000;

/** With `--restart`: how long a command has to exit after SIGTERM, in milliseconds. */
const STOP_MS = 10_000;

/** A watch, and the command to run on its changes. */
export interface RunRequest extends WatchRequest {
  readonly words: readonly string[];
  /** On a change, terminate a run that is still in progress. */
  readonly restart: boolean;
}

/**
 * Runs a command once at the start and again after changes. Runs never overlap, and all changes
 * during a run lead to a single further run.
 *
 * @returns The exit code of the last run if `count` was reached, or 0 if the watch was stopped.
 * @throws CommandError `COMMAND_NOT_STARTED`, or the error that terminated the watch.
 */
export async function runOnChanges(
  { interruptions, shell }: Context,
  request: RunRequest,
  client: Client,
  output: Output,
  signal: AbortSignal,
  onReady: () => void,
): Promise<number> {
  const { path, scope, from, count = Infinity } = request;
  const { WatchBatcher } = await import('./watch-batcher.ts');
  const isNode = scope === 'node';
  // Without `from`, request the current state first. That snapshot triggers the first run.
  const watch = client.watch(path, { scope, from, snapshot: from === undefined, data: isNode, stat: isNode, signal });
  const changes = new WatchBatcher(watch, path, signal);
  const ready = untilRegistered(watch, request, output).then(onReady);
  // If the watch fails, `changes.next()` throws the same error.
  ready.catch(() => undefined);
  let [seen, code] = [0, EXIT_OK];
  try {
    // The watch itself does not fail if `from` is refused.
    if (from !== undefined) await ready;
    while (seen < count) {
      const run = await changes.next();
      if (run === undefined) break;
      seen += run.changes;
      tellRun(output, request, run);
      let stopping: NodeJS.Timeout | undefined;
      const restart = (command: GuardedCommand) => (): void => {
        command.kill('SIGTERM');
        stopping ??= setTimeout(command.end, STOP_MS);
      };
      const end = await runUserCommand(request.words, {
        ...{ output, signal, interruptions, isInShell: shell !== undefined },
        variables: variablesOf(request, run),
        input: isNode ? (run.node?.data ?? '') : run.paths.map((changed) => `${changed}\n`).join(''),
        onStart: (command) => {
          if (request.restart) changes.onDue = restart(command);
        },
      }).finally(() => {
        changes.onDue = undefined;
        clearTimeout(stopping);
      });
      tellEnd(output, request, run, end);
      ({ code } = end);
      if (signal.aborted) break;
    }
    return signal.aborted ? EXIT_OK : code;
  } catch (error) {
    // Being stopped is the normal way for a watch to finish.
    if (!signal.aborted) throw error;
    return EXIT_OK;
  } finally {
    changes.end();
  }
}

/** The environment variables for one run. */
function variablesOf(
  { path, scope }: RunRequest,
  { reason, zxid, node }: WatchRunInput,
): Record<string, string | undefined> {
  const data = node?.data ?? undefined;
  const text = data === undefined || data.length > VARIABLE_BYTES_MAX || data.includes(0) ? undefined : asText(data);
  return {
    ZKL_PATH: path,
    ZKL_EVENT: reason,
    ZKL_ZXID: hexZxid(zxid),
    // Undefined removes a value that this process may have inherited from an outer `zkl watch`.
    ZKL_VALUE: scope === 'node' ? text : undefined,
    ZKL_VERSION: scope === 'node' && node?.stat ? String(node.stat.version) : undefined,
  };
}

function tellRun(output: Output, { path }: RunRequest, { reason, zxid, changes }: WatchRunInput): void {
  if (output.json)
    output.answer({ command: 'watch', event: 'run', reason, path, zxid: hexZxid(zxid), changes }, () => '');
}

function tellEnd(
  output: Output,
  { path }: RunRequest,
  { reason, zxid }: WatchRunInput,
  { code, by }: CommandEnd,
): void {
  if (output.json)
    return output.answer({ command: 'watch', event: 'ended', path, exitCode: code, signal: by }, () => '');
  const { style } = output;
  const how = by === undefined ? `exit code ${code}` : `terminated by ${by}`;
  const what = `${formatZxid(zxid)}  ${reason.padEnd(7)}  ${escapeName(path)}`;
  output.note(`${style.quiet(what)}  ${code === 0 ? style.quiet(how) : style.warn(how)}`);
}
