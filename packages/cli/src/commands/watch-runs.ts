import type { Client } from '@zkl/client-sdk';
import { asText, showName } from '../output/bytes.js';
import { EXIT_OK } from '../output/explain-error.js';
import type { Output } from '../output/output.js';
import { formatZxid, hexZxid } from '../output/zxid.js';
import type { Context } from './context.js';
import { DueChanges } from './due-changes.js';
import type { DueRun } from './due-run.js';
import type { GuardedCommand } from './guarded-command.js';
import { untilStanding, type WatchRequest } from './standing-watch.js';
import { type CommandEnd, runUserCommand } from './user-command.js';

/** A longer value fits in no variable of Linux. */
const VARIABLE_BYTES_MAX = 100_000;

/** How long a command that is to be run anew has to end by itself, in milliseconds. */
const STOP_MS = 10_000;

/** What is run for changes, and how. */
export interface RunRequest extends WatchRequest {
  readonly words: readonly string[];
  /** A run that goes on is ended when something changes. */
  readonly restart: boolean;
}

/**
 * Runs a command at first and whenever something has changed: never twice at a time, and once for
 * all that changes meanwhile.
 *
 * @returns The exit code: that of the last run when there were enough changes; 0 when it was
 * stopped.
 * @throws CommandError `COMMAND_NOT_STARTED`, and whatever ends a watch.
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
  const isNode = scope === 'node';
  // Without a place to go on from, the present state comes first: that is the first run.
  const watch = client.watch(path, { scope, from, snapshot: from === undefined, data: isNode, stat: isNode, signal });
  const changes = new DueChanges(watch, path, signal);
  const ready = untilStanding(watch, path, output).then(onReady);
  // What ends the watch also ends the changes.
  ready.catch(() => undefined);
  let [seen, code] = [0, EXIT_OK];
  try {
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
    // To be stopped is how a watch ends.
    if (!signal.aborted) throw error;
    return EXIT_OK;
  } finally {
    changes.end();
  }
}

/** What a command finds in its environment. */
function variablesOf({ path, scope }: RunRequest, { reason, zxid, node }: DueRun): Record<string, string | undefined> {
  const data = node?.data ?? undefined;
  const text = data === undefined || data.length > VARIABLE_BYTES_MAX || data.includes(0) ? undefined : asText(data);
  return {
    ZKL_PATH: path,
    ZKL_EVENT: reason,
    ZKL_ZXID: hexZxid(zxid),
    // What stands there may be this program's own, from a command around it.
    ZKL_VALUE: scope === 'node' ? text : undefined,
    ZKL_VERSION: scope === 'node' && node?.stat ? String(node.stat.version) : undefined,
  };
}

function tellRun(output: Output, { path }: RunRequest, { reason, zxid, changes }: DueRun): void {
  if (output.json)
    output.answer({ command: 'watch', event: 'run', reason, path, zxid: hexZxid(zxid), changes }, () => '');
}

function tellEnd(output: Output, { path }: RunRequest, { reason, zxid }: DueRun, { code, by }: CommandEnd): void {
  if (output.json)
    return output.answer({ command: 'watch', event: 'ended', path, exitCode: code, signal: by }, () => '');
  const { style } = output;
  const how = by === undefined ? `exit code ${code}` : `terminated by ${by}`;
  const what = `${formatZxid(zxid)}  ${reason.padEnd(7)}  ${showName(path)}`;
  output.note(`${style.quiet(what)}  ${code === 0 ? style.quiet(how) : style.warn(how)}`);
}
