import type { ReadOptions } from '@zkl/client-sdk';
import { jsonValue, formatValue } from '../../output/format-value.ts';
import { UsageError } from '../../output/explain-error.ts';
import { hexZxid, formatZxid } from '../../base/format-zxid.ts';
import { type CommandSpec, defineCommand, type OptionSpec } from '../../framework/command.ts';
import type { OptionValues } from '../../framework/option-values.ts';
import { answer, callOptions, timed } from '../../framework/context.ts';
import * as parsers from '../../framework/arguments/option-parsers.ts';
import type { ResultMetadata } from '../../output/result-metadata.ts';

/** The options of every command that reads. */
export const readOptions = [
  {
    flags: '--consistency <kind>',
    type: { oneOf: ['linearizable', 'local'] },
    summary:
      "linearizable (default): sees every acknowledged write; local: reads one server's state, faster but may be stale",
    parse: parsers.consistency,
  },
  { flags: '--at-least <zxid>', summary: 'wait until the server has applied this zxid', parse: parsers.zxid },
] as const satisfies readonly OptionSpec[];

export function toReadOptions(options: OptionValues<typeof readOptions>): Required<ReadOptions> {
  return {
    consistency: options.consistency ?? 'linearizable',
    atLeast: options.atLeast,
  };
}

/** The commands for the register: a single replicated value to write, guess and read. */
export const registerCommands: readonly CommandSpec[] = [
  {
    name: 'write',
    args: '<value...>',
    summary: 'set the register, a single value that the whole cluster replicates',
    explanation:
      'The leader assigns the next zxid to the write and proposes it to the followers. Each ' +
      'follower syncs it to disk and acknowledges it. Once a majority has done so, the write is ' +
      'committed and you get the response. From then on it survives the failure of any minority ' +
      'of the servers, including the leader. Every server accepts writes: a follower forwards ' +
      'them to the leader.',
    examples: ['write 42', 'write two words', 'write ""'],
    isWrite: true,
    run: async (context, words) => {
      const value = valueOf(words);
      const client = await context.connection.client();
      const { result, elapsedMs } = await timed(() => client.register.write(value, { ...callOptions(context) }));
      const facts = { ...attribution(result), version: result.version, elapsedMs };
      await answer(context, facts, { command: 'write', value }, () => [
        `${context.output.style.good('written')} ${formatValue(Buffer.from(value))}`,
      ]);
    },
  },
  {
    name: 'guess',
    args: '<value...>',
    summary: 'check whether the register has this value',
    explanation:
      'A guess goes through the leader and the log like a write. It therefore has its own zxid ' +
      'and an exact position among the writes, and every server computes the same result at ' +
      'that position. It changes only the counters of guesses and hits.',
    examples: ['guess 42'],
    isWrite: true,
    run: async (context, words) => {
      const value = valueOf(words);
      const client = await context.connection.client();
      const { result, elapsedMs } = await timed(() => client.register.guess(value, { ...callOptions(context) }));
      const { matched, version } = result;
      const facts = { ...attribution(result), version, elapsedMs };
      await answer(context, facts, { command: 'guess', value, matched }, () => {
        const { style } = context.output;
        if (matched) return [`${style.good('hit')}: the value is ${formatValue(Buffer.from(value))}`];
        return [
          `${style.warn('miss')}: the value is not ${formatValue(Buffer.from(value))}${version === 0 ? ' (nothing was written yet)' : ''}`,
        ];
      });
    },
  },
  defineCommand({
    name: 'read',
    summary: 'show the value of the register',
    explanation:
      'A linearizable read (the default) sees every write that was acknowledged before the read ' +
      'started: the server asks the leader for the latest commit, and the leader confirms with ' +
      'a majority that it is still the leader. With --consistency local the server responds ' +
      'immediately from its own state, which may be slightly stale. Try both while a follower ' +
      'is down. The zxid in the output is the last write that the server had applied when it ' +
      'served the read.',
    examples: ['read', 'read --consistency local', 'read --at-least 0x100000002'],
    options: [...readOptions, { flags: '--raw', summary: 'print the bytes of the value and nothing else' }],
    run: async (context, _, options) => {
      const client = await context.connection.client();
      const read = toReadOptions(options);
      const { result, elapsedMs } = await timed(() => client.register.read({ ...read, ...callOptions(context) }));
      if (options.raw) return context.output.raw(result.value ?? new Uint8Array());
      const { value, version, mzxid, guesses, hits } = result;
      const facts = { ...attribution(result), version, consistency: read.consistency, elapsedMs };
      const object = {
        ...{ command: 'read', ...jsonValue(value), writtenAt: hexZxid(mzxid) },
        ...{ guesses: Number(guesses), hits: Number(hits) },
      };
      await answer(context, facts, object, () => [
        version === 0
          ? context.output.style.quiet('nothing was written yet')
          : context.output.style.value(formatValue(value)),
        `${version === 0 ? '' : `written at zxid ${formatZxid(mzxid)} · `}guesses ${guesses}, hits ${hits}`,
      ]);
    },
  }),
];

/** Extracts the zxid, the responding server and the leader from a result. */
export function attribution(result: {
  readonly zxid: bigint;
  readonly serverId?: number;
  readonly leaderId?: number;
}): Pick<ResultMetadata, 'zxid' | 'server' | 'leader'> {
  return { zxid: result.zxid, server: result.serverId, leader: result.leaderId };
}

/** Joins the words with spaces, unless they look like the arguments of `put`. */
function valueOf(words: readonly string[]): string {
  if (words.length === 1 || !words[0]?.startsWith('/')) return words.join(' ');
  throw new UsageError('the register has no path', 'To write a znode, use `put`. If this is one value, quote it.');
}
