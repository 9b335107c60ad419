import { type Child, isZklError } from '@zkl/client-sdk';
import { escapeName } from '../../output/format-value.ts';
import type { ResultMetadata } from '../../output/result-metadata.ts';
import type { JsonObject } from '../../output/output.ts';
import { countOf, jsonStat, listStat } from '../../output/stat.ts';
import { type CommandSpec, defineCommand, type OptionSpec } from '../../framework/command.ts';
import type { OptionValues } from '../../framework/option-values.ts';
import { answer, callOptions, type Context, timed } from '../../framework/context.ts';
import { OrderedWalk } from './ordered-walk.ts';
import { attribution, readOptions, toReadOptions } from './register-commands.ts';

const listOptions = [
  { flags: '-R, --recursive', summary: 'list the paths of all descendants, parents first' },
  { flags: '--stat', summary: "also show each znode's version, data length and number of children" },
  ...readOptions,
] as const satisfies readonly OptionSpec[];

type Options = OptionValues<typeof listOptions>;

/** `ls`: the children of a znode, or everything below it. */
export const listCommand: CommandSpec = defineCommand({
  name: 'ls',
  args: '[path]',
  summary: 'list the children of a znode, or all its descendants',
  explanation:
    'Children are fetched in pages, sorted by name, and each page is a consistent view. The ' +
    'default path is the working directory, or the root outside the shell. With -R each znode is listed separately, so the result is not ' +
    'an atomic snapshot. For that, use a transaction or a watch from a zxid.',
  examples: ['ls /', 'ls /app --stat', 'ls -R /app'],
  argTypes: ['znode'],
  options: listOptions,
  run: (context, args, options) => (options.recursive ? listSubtree : listChildren)(context, args[0] ?? '/', options),
});

/** Prints each page as it arrives, so that a million children need not fit in memory. */
async function listChildren(context: Context, path: string, options: Options): Promise<void> {
  const client = await context.connection.client();
  const read = toReadOptions(options);
  const withStat = options.stat === true;
  let [startAfter, atLeast] = [undefined as string | undefined, read.atLeast];
  let [listed, elapsedMs] = [0, 0];
  for (;;) {
    const call = () => client.listChildren(path, { ...read, atLeast, startAfter, withStat, ...callOptions(context) });
    const page = await timed(call);
    const { children, more, stat, zxid } = page.result;
    elapsedMs += page.elapsedMs;
    listed += children.length;
    for (const child of children) showChild(context, child, child.name);
    if (!more) {
      const facts = { ...attribution(page.result), consistency: read.consistency, elapsedMs };
      const object = { command: 'ls', path, children: listed, cversion: stat.cversion };
      return summarize(context, facts, object, countOf(listed, 'child', 'children'));
    }
    startAfter = children.at(-1)?.name;
    atLeast = zxid;
  }
}

async function listSubtree(context: Context, path: string, options: Options): Promise<void> {
  const client = await context.connection.client();
  const read = toReadOptions(options);
  const began = performance.now();
  let listed = 0;
  const walk = new OrderedWalk(client, () => ({ ...read, ...callOptions(context) }));
  for await (const child of descendants(walk, path)) {
    listed += 1;
    showChild(context, options.stat === true ? child : { name: child.name, path: child.path }, child.path);
  }
  const facts = { consistency: read.consistency, elapsedMs: performance.now() - began };
  const object = { command: 'ls', path, recursive: true, descendants: listed };
  return summarize(context, facts, object, countOf(listed, 'znode'));
}

/**
 * Prints the count after the names, except into a pipe, where scripts treat every line as a name.
 */
async function summarize(context: Context, facts: ResultMetadata, object: JsonObject, count: string): Promise<void> {
  const { output } = context;
  if (output.json || output.isTerminal) await answer(context, facts, object, () => [output.style.quiet(count)]);
}

async function* descendants(walk: OrderedWalk, path: string): AsyncGenerator<Child> {
  for await (const { children } of walk.pages(path))
    for (const child of children) {
      yield child;
      if (child.stat?.numChildren === 0) continue;
      try {
        yield* descendants(walk, child.path);
      } catch (error) {
        // The child was deleted after its parent was listed, so it has no descendants.
        if (!isZklError(error, 'NO_NODE')) throw error;
      }
    }
}

function showChild({ output }: Context, { name, path, stat }: Child, label: string): void {
  output.answer({ name, path, stat: stat && jsonStat(stat) }, () => {
    const details = stat ? `  ${listStat(stat)}` : '';
    return `${output.style.value(escapeName(label))}${output.style.quiet(details)}`;
  });
}
