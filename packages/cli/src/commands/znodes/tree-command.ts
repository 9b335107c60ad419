import { type Child, type ChildrenPage, isZklError } from '@zkl/client-sdk';
import { escapeName } from '../../output/format-value.ts';
import type { Output } from '../../output/output.ts';
import { countOf, jsonStat } from '../../output/stat.ts';
import { type CommandSpec, defineCommand } from '../../framework/command.ts';
import { answer, callOptions, timed } from '../../framework/context.ts';
import { integerFlag } from '../../framework/arguments/option-parsers.ts';
import { OrderedWalk } from './ordered-walk.ts';
import { attribution, readOptions, toReadOptions } from './register-commands.ts';

const LIMIT_DEFAULT = 1_000;
const PAGE_SIZE_MAX = 1_000;

/** `tree`: draws a subtree. */
export const treeCommand: CommandSpec = defineCommand({
  name: 'tree',
  args: '[path]',
  summary: 'draw a znode and its descendants as a tree',
  explanation:
    'The default path is the working directory, or the root outside the shell. Where --depth or ' +
    '--limit leaves znodes out, the tree says so. Each znode is listed separately, so the result ' +
    'is not an atomic snapshot. For a complete list that a script can read, use `ls -R`.',
  examples: ['tree', 'tree /app -L 2'],
  argTypes: ['znode'],
  options: [
    { ...integerFlag('-L, --depth <n>', 1, 10_000), summary: 'show at most this many levels (default: all)' },
    {
      ...integerFlag('--limit <n>', 1, Number.MAX_SAFE_INTEGER),
      summary: `show at most this many znodes (default: ${LIMIT_DEFAULT})`,
    },
    ...readOptions,
  ],
  run: async (context, [path = '/'], options) => {
    const { output } = context;
    const read = toReadOptions(options);
    const walk: Walk = {
      listings: new OrderedWalk(await context.connection.client(), () => ({
        ...read,
        ...callOptions(context),
        // A page has no more names than the limit still allows.
        pageSize: Math.max(1, Math.min(PAGE_SIZE_MAX, walk.limit - walk.shown)),
      })),
      output,
      depthMax: options.depth ?? Infinity,
      limit: options.limit ?? LIMIT_DEFAULT,
      shown: 0,
      isTruncated: false,
      unreadable: [],
    };
    const { result, elapsedMs } = await timed(() => drawChildren(walk, path, '', 1));
    const { shown, isTruncated, unreadable } = walk;
    const facts = { ...attribution(result), consistency: read.consistency, elapsedMs };
    const count = `${countOf(shown, 'znode')}${isTruncated ? '; there are more: see --limit and --depth' : ''}`;
    const summary = { command: 'tree', path, descendants: shown, more: isTruncated };
    await answer(context, facts, { ...summary, ...(unreadable.length > 0 && { unreadable }) }, () => [
      output.style.quiet(count),
    ]);
  },
});

interface Walk {
  readonly listings: OrderedWalk;
  readonly output: Output;
  readonly depthMax: number;
  readonly limit: number;
  shown: number;
  /** Whether `limit` has left a znode out. */
  isTruncated: boolean;
  /** The znodes whose children the caller may not list. */
  readonly unreadable: string[];
}

async function drawChildren(walk: Walk, path: string, indent: string, depth: number): Promise<ChildrenPage> {
  const { listings, output } = walk;
  let page: ChildrenPage | undefined;
  let drawn = 0;
  for await (page of listings.pages(path, depth < walk.depthMax)) {
    if (depth === 1 && drawn === 0) drawLine(output, output.style.value(escapeName(path)));
    for (const child of page.children) {
      if (walk.shown === walk.limit) {
        walk.isTruncated = true;
        drawLine(output, `${indent}└── ${output.style.quiet(`… ${Math.max(1, page.stat.numChildren - drawn)} more`)}`);
        return page;
      }
      drawn += 1;
      await drawChild(walk, child, indent, depth, !page.more && child === page.children.at(-1));
    }
  }
  return page!;
}

async function drawChild(walk: Walk, child: Child, indent: string, depth: number, isLast: boolean): Promise<void> {
  const { output } = walk;
  const { name, path, stat } = child;
  const children = stat?.numChildren ?? 0;
  const isFolded = children > 0 && depth === walk.depthMax;
  walk.shown += 1;
  output.verbatim({ name, path, depth, stat: stat && jsonStat(stat) }, () => {
    const remark = isFolded ? countOf(children, 'child', 'children') : stat?.ephemeralOwner ? 'ephemeral' : '';
    const label = output.style.value(escapeName(name)) + (remark && output.style.quiet(`  (${remark})`));
    return `${indent}${isLast ? '└── ' : '├── '}${label}`;
  });
  if (children === 0 || isFolded) return;
  const below = indent + (isLast ? '    ' : '│   ');
  try {
    await drawChildren(walk, path, below, depth + 1);
  } catch (error) {
    // NO_NODE means that the child was deleted after its parent was listed.
    if (isZklError(error, 'NO_NODE')) return;
    if (!isZklError(error, 'NO_AUTH')) throw error;
    walk.unreadable.push(path);
    drawLine(output, `${below}└── ${output.style.warn('… no permission to read')}`);
  }
}

/** Prints a line that has no counterpart in JSON. */
function drawLine(output: Output, line: string): void {
  if (!output.json) output.verbatim({}, () => line);
}
