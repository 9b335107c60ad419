import type { Client, SnapshotNode, WatchEvent } from '@zkl/client-sdk';
import { programOf } from '@zkl/client-sdk/internal/tools';
import { jsonValue, escapeName, formatValue } from '../../output/format-value.ts';
import { UsageError } from '../../output/explain-error.ts';
import { jsonZxid } from '../../output/result-metadata.ts';
import type { JsonObject, Output } from '../../output/output.ts';
import { countOf } from '../../output/stat.ts';
import type { Style } from '../../output/style.ts';
import { formatZxid } from '../../base/format-zxid.ts';
import { type CommandSpec, defineCommand } from '../../framework/command.ts';
import type { Context } from '../../framework/context.ts';
import { integerFlag, typedZxid } from '../../framework/arguments/option-parsers.ts';
import { requirePastZxid } from '../../transfer/point-in-time-options.ts';
import { untilRegistered, type WatchRequest, workWithWatch } from './watch-job.ts';
import { runOnChanges } from './run-on-changes.ts';

/** `watch`: the changes of a part of the tree. */
export const watchCommand: CommandSpec = defineCommand({
  name: 'watch',
  args: '<path> [command...]',
  summary: 'print changes to a znode, its children or its subtree, or run a command on each change',
  explanation:
    'Unlike in ZooKeeper, a watch is not one-shot. It is a stream that delivers each change ' +
    'exactly once, in order, with its zxid, and it resumes after lost connections and ' +
    'elections. With --from it starts after an earlier zxid. If the change history does not ' +
    'reach back that far, the first event is a reset with the current state. In the shell a ' +
    'watch runs in the background: see `jobs`. A command after the path runs once at the ' +
    'start and again after changes. Runs never overlap: all changes during a run or an outage ' +
    "lead to one further run. With --from the first run waits for a change. The command's " +
    "standard input is the znode's complete data, byte for byte. For a wider scope it is a " +
    'list of paths, one per line: all paths on the first run, then those that changed. Its ' +
    'environment has ZKL_PATH, ZKL_EVENT (start, created, set, deleted, reset) and ZKL_ZXID, ' +
    'and for a single znode also ZKL_VERSION and ZKL_VALUE (if the data is text of at most ' +
    '100,000 bytes). The command also runs if the znode is missing or was deleted. Its input is ' +
    'then empty and ZKL_VERSION is not set, so test that variable before overwriting a file. The ' +
    "command's exit code is reported, and the watch continues.",
  examples: [
    'watch /app',
    'watch /app --scope subtree --data',
    'watch / --scope subtree --from 0x100000002',
    'watch /app/config -- ./reload.sh',
    `watch /app/config -- sh -c 'test "$ZKL_VERSION" && cat > app.conf && nginx -s reload'`,
    'watch /app/config --restart -- node server.js',
  ],
  argTypes: ['znode', 'program'],
  options: [
    {
      flags: '--scope <scope>',
      type: { oneOf: ['node', 'children', 'subtree'] },
      summary: 'node (default), children, or subtree',
      parse: scope,
    },
    { flags: '--from <zxid>', summary: 'start after this zxid (default: from now on)', parse: typedZxid },
    { flags: '--data', summary: 'also print the new data' },
    { ...integerFlag('--count <n>', 1, Number.MAX_SAFE_INTEGER), summary: 'exit after this many changes' },
    { flags: '--restart', summary: 'on a change, stop the command if it is still running (SIGTERM), and run it again' },
  ],
  run: async (context, [path = '', ...words], options) => {
    const request: WatchRequest = {
      path,
      scope: options.scope ?? 'node',
      from: options.from?.zxid,
      checkFrom: () => requirePastZxid(context, path, options.from),
      data: options.data === true,
      count: options.count,
    };
    const restart = options.restart === true;
    if (words.length === 0 && !restart) return showChanges(context, `watch ${path}`, request);
    if (words.length === 0)
      throw new UsageError('--restart requires a command', 'Put the command after the path: watch /app -- ./run.sh');
    if (request.data)
      throw new UsageError(
        '--data cannot be combined with a command',
        'The command receives the data without it: see `help watch`.',
      );
    return workWithWatch(context, `watch ${path} -- ${programOf(words.join(' '))}`, (...watching) =>
      runOnChanges(context, { ...request, words, restart }, ...watching),
    );
  },
});

/**
 * Prints changes until `count` is reached or the watch is stopped, by `stop` in the shell or by
 * Ctrl-C otherwise.
 */
export async function showChanges(context: Context, title: string, request: WatchRequest): Promise<void> {
  await workWithWatch(context, title, (client, output, signal, onReady) =>
    follow(client, request, output, signal, (wasAnnounced) => {
      if (!context.shell && !wasAnnounced)
        output.noteOnTerminal(output.style.quiet(`watching ${escapeName(request.path)}; Ctrl-C stops it`));
      onReady();
    }),
  );
}

async function follow(
  client: Client,
  request: WatchRequest,
  output: Output,
  signal: AbortSignal,
  onReady: (wasAnnounced: boolean) => void,
): Promise<void> {
  const { path, scope: wanted, from, data, count } = request;
  const watch = client.watch(path, { scope: wanted, from, data, signal });
  try {
    // Create the iterator first: a watch that has a consumer keeps retrying while no server is up.
    const events = watch[Symbol.asyncIterator]();
    onReady(await untilRegistered(watch, request, output));
    let seen = 0;
    for await (const event of { [Symbol.asyncIterator]: () => events }) {
      showEvent(output, event, data);
      if ((seen += 1) === count) return;
    }
  } catch (error) {
    // Being stopped is the normal way for a watch to finish.
    if (!signal.aborted) throw error;
  } finally {
    watch.close();
  }
}

function showEvent(output: Output, event: WatchEvent, withData: boolean): void {
  output.answer(jsonEvent(event, withData), () => formatEvent(event, withData, output.style));
}

/** Formats a change as one line, and a reset as a heading plus one line per znode. */
function formatEvent(event: WatchEvent, withData: boolean, style: Style): string {
  const value = (data: Uint8Array | null | undefined): string =>
    withData ? `  ${style.value(formatValue(data))}` : '';
  if (event.type === 'reset') {
    const { reason, zxid: at, nodes } = event;
    const head = `${style.quiet(formatZxid(at))}  ${style.warn('reset')}  ${reasons[reason]}: ${countOf(nodes.length, 'znode')} now`;
    return [head, ...nodes.map(({ path, data }) => `  ${escapeName(path)}${value(data)}`)].join('\n');
  }
  const { type, path, zxid: at, data } = event;
  const color = type === 'deleted' ? style.bad : style.good;
  return `${style.quiet(formatZxid(at))}  ${color(type.padEnd(7))}  ${escapeName(path)}${type === 'deleted' ? '' : value(data)}`;
}

function jsonEvent(event: WatchEvent, withData: boolean): JsonObject {
  const at = jsonZxid(event.zxid);
  const value = (data: Uint8Array | null | undefined): JsonObject => (withData ? jsonValue(data) : {});
  if (event.type === 'reset') {
    const node = ({ path, stat, data }: SnapshotNode): JsonObject => ({ path, version: stat.version, ...value(data) });
    return { command: 'watch', event: 'reset', reason: event.reason, ...at, nodes: event.nodes.map(node) };
  }
  const { type, path, data } = event;
  return { command: 'watch', event: type, path, ...at, ...(type === 'deleted' ? {} : value(data)) };
}

const reasons = {
  requested: 'initial state, as requested',
  historyGone: 'the change history does not reach back that far',
  tooSlow: 'changes arrived faster than they were read',
  otherHistory: "the cluster's data was replaced or restored",
} as const;

/** @throws UsageError */
function scope(text: string): WatchRequest['scope'] {
  if (text === 'node' || text === 'children' || text === 'subtree') return text;
  throw new UsageError(`"${text}" is not a scope`, 'Use node (the znode itself), children, or subtree.');
}
