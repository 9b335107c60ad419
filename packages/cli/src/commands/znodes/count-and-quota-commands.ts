import type { Quota } from '@zkl/client-sdk';
import { UsageError } from '../../output/explain-error.ts';
import { escapeName } from '../../output/format-value.ts';
import { countOf } from '../../output/stat.ts';
import { type CommandSpec, defineCommand } from '../../framework/command.ts';
import { answer, callOptions, timed } from '../../framework/context.ts';
import { integerFlag } from '../../framework/arguments/option-parsers.ts';
import { attribution, readOptions, toReadOptions } from './register-commands.ts';

const BOUNDS = ['countSoft', 'countHard', 'bytesSoft', 'bytesHard'] as const satisfies readonly (keyof Quota)[];

/** The commands about whole subtrees. */
export const subtreeCommands: readonly CommandSpec[] = [
  defineCommand({
    name: 'count',
    args: '<path>',
    summary: 'count the descendants of a znode',
    explanation: 'The znode itself is not counted. The server counts atomically, and does not send the ' + 'names.',
    examples: ['count /app', 'count / --consistency local'],
    argTypes: ['znode'],
    options: readOptions,
    run: async (context, [path = ''], options) => {
      const client = await context.connection.client();
      const read = toReadOptions(options);
      const { result, elapsedMs } = await timed(() => client.count(path, { ...read, ...callOptions(context) }));
      const facts = { ...attribution(result), consistency: read.consistency, elapsedMs };
      await answer(context, facts, { command: 'count', path, count: result.count }, () => [
        `${context.output.style.value(String(result.count))} ${result.count === 1 ? 'znode' : 'znodes'} below ${escapeName(path)}`,
      ]);
    },
  }),
  defineCommand({
    name: 'quota',
    args: '<path>',
    summary: 'show the quota and usage of a subtree',
    explanation:
      'A quota limits the number of znodes in a subtree and the total size of their data, ' +
      'including the root of the subtree. The state machine enforces hard limits: a write that ' +
      'would exceed one is rejected with QUOTA_EXCEEDED, at the same zxid on every server. A ' +
      'soft limit rejects nothing: the servers check it every 10 s, and log a warning if it is ' +
      'exceeded. Usage is tracked only for subtrees that have a quota.',
    examples: ['quota /app'],
    argTypes: ['znode'],
    options: readOptions,
    run: async (context, [path = ''], options) => {
      const client = await context.connection.client();
      const read = toReadOptions(options);
      const { result, elapsedMs } = await timed(() => client.quota(path, { ...read, ...callOptions(context) }));
      const { quota, count, bytes } = result;
      const facts = { ...attribution(result), consistency: read.consistency, elapsedMs };
      const object = { command: 'quota', path, quota: quota ? { ...quota } : null, count, bytes };
      await answer(context, facts, object, () => (quota ? showQuota(quota, count, bytes) : ['no quota']));
    },
  }),
  defineCommand({
    name: 'quota set',
    args: '<path>',
    summary: 'set the quota of a subtree; limits that you omit are removed',
    examples: ['quota set /app --count-hard 1000 --bytes-soft 1000000'],
    argTypes: ['znode'],
    isWrite: true,
    options: [
      {
        ...integerFlag('--count-soft <n>', 0, Number.MAX_SAFE_INTEGER),
        summary: "soft limit on znodes, including the subtree's root: servers log a warning above it",
      },
      {
        ...integerFlag('--count-hard <n>', 0, Number.MAX_SAFE_INTEGER),
        summary: "hard limit on znodes, including the subtree's root: writes that exceed it are rejected",
      },
      {
        ...integerFlag('--bytes-soft <n>', 0, Number.MAX_SAFE_INTEGER),
        summary: 'soft limit on bytes of data: servers log a warning above it',
      },
      {
        ...integerFlag('--bytes-hard <n>', 0, Number.MAX_SAFE_INTEGER),
        summary: 'hard limit on bytes of data: writes that exceed it are rejected',
      },
    ],
    run: async (context, [path = ''], options) => {
      const client = await context.connection.client();
      const quota: Quota = Object.fromEntries(
        BOUNDS.flatMap((name) => (options[name] === undefined ? [] : [[name, options[name]]])),
      );
      if (Object.keys(quota).length === 0)
        throw new UsageError(
          'no limit was given',
          'For example: --count-hard 1000. To remove all limits, use `quota remove`.',
        );
      const { result, elapsedMs } = await timed(() => client.setQuota(path, quota, { ...callOptions(context) }));
      const object = { command: 'quota set', path, quota: { ...quota } };
      await answer(context, { ...attribution(result), elapsedMs }, object, () => [
        `${context.output.style.good('set')} the quota of ${escapeName(path)}`,
      ]);
    },
  }),
  {
    name: 'quota remove',
    args: '<path>',
    summary: 'remove the quota of a subtree',
    examples: ['quota remove /app'],
    argTypes: ['znode'],
    isWrite: true,
    run: async (context, [path = '']) => {
      const client = await context.connection.client();
      const { result, elapsedMs } = await timed(() => client.setQuota(path, null, { ...callOptions(context) }));
      await answer(context, { ...attribution(result), elapsedMs }, { command: 'quota remove', path }, () => [
        `${context.output.style.good('removed')} the quota of ${escapeName(path)}`,
      ]);
    },
  },
];

function showQuota(quota: Quota, count: number, bytes: number): string[] {
  const against = (soft: number | undefined, hard: number | undefined): string =>
    `${soft === undefined ? '' : ` · soft limit ${soft}`}${hard === undefined ? '' : ` · hard limit ${hard}`}`;
  return [
    `${countOf(count, 'znode')}${against(quota.countSoft, quota.countHard)}`,
    `${countOf(bytes, 'byte')}${against(quota.bytesSoft, quota.bytesHard)}`,
  ];
}
