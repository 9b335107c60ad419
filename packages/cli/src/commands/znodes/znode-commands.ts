import type { ConditionalWriteOptions } from '@zkl/client-sdk';
import { UsageError } from '../../output/explain-error.ts';
import { jsonValue, escapeName, formatValue } from '../../output/format-value.ts';
import { briefStat, fullStat, jsonStat } from '../../output/stat.ts';
import { type CommandSpec, defineCommand, type OptionSpec } from '../../framework/command.ts';
import type { OptionValues } from '../../framework/option-values.ts';
import { answer, callOptions, timed } from '../../framework/context.ts';
import { createMode, modeOptions, ttlOption } from '../../framework/arguments/create-mode.ts';
import { refuseIgnoredInput } from '../../input/refuse-unused-stdin.ts';
import { fromFile, readData } from './data-input.ts';
import * as parsers from '../../framework/arguments/option-parsers.ts';
import { keepUntilInterrupted, sessionTimeoutOption, useSession } from '../../framework/command-session.ts';
import { requirePastZxid } from '../../transfer/point-in-time-options.ts';
import { attribution, readOptions, toReadOptions } from './register-commands.ts';
import { readTtl } from './read-ttl.ts';
import { showChanges } from './watch-commands.ts';

/** The options of conditional writes. */
export const conditionOptions = [
  {
    flags: '--if-mzxid <zxid>',
    summary: 'fail with BAD_VERSION unless the znode was last written at this zxid',
    parse: parsers.zxid,
  },
  {
    ...parsers.integerFlag('--if-version <n>', -1, 2 ** 31 - 1),
    summary: 'fail with BAD_VERSION unless the znode has this version',
  },
] as const satisfies readonly OptionSpec[];

/** Converts the values of {@link conditionOptions} to options of the SDK. */
export function toCondition(options: OptionValues<typeof conditionOptions>): ConditionalWriteOptions {
  return { mzxid: options.ifMzxid, version: options.ifVersion };
}

function missingData(): UsageError {
  return new UsageError("missing required argument 'data'", 'Pass the data after the path, or use --from-file.');
}

/** The commands of the tree of znodes. */
export const znodeCommands: readonly CommandSpec[] = [
  defineCommand({
    name: 'get',
    args: '<path>',
    summary: "show a znode's data and stat",
    explanation:
      'With -w the command then prints every change after the state that it showed, without ' +
      'missing any. In the shell the watch runs in the background (see `jobs`); otherwise it ' +
      'runs until Ctrl-C. With --at it shows the znode as of an earlier zxid, as far back as ' +
      'the change history reaches: see `history`.',
    examples: ['get /app', 'get /app -w', 'get /app --consistency local', 'get /app --raw', 'get /app --at 1:5'],
    argTypes: ['znode'],
    options: [
      ...readOptions,
      { flags: '--raw', summary: 'print the bytes of the data and nothing else' },
      { flags: '-w, --watch', summary: 'then print every change, with its data' },
      { flags: '--at <zxid>', summary: 'show the znode as of this zxid', parse: parsers.typedZxid },
    ],
    run: async (context, [path = ''], options) => {
      const at = options.at?.zxid;
      if (at !== undefined && options.watch === true)
        throw new UsageError(
          '--at and --watch cannot be combined',
          'To see the changes after a zxid, use `watch --from`.',
        );
      await requirePastZxid(context, path, options.at);
      const client = await context.connection.client();
      const read = toReadOptions(options);
      const { result, elapsedMs } = await timed(() => client.get(path, { ...read, at, ...callOptions(context) }));
      if (options.raw) return context.output.raw(result.data ?? new Uint8Array());
      const { stat, data } = result;
      const facts = { ...attribution(result), version: stat.version, consistency: read.consistency, elapsedMs };
      const object = { command: 'get', path, ...jsonValue(data), stat: jsonStat(stat) };
      await answer(context, facts, object, () => [context.output.style.value(formatValue(data)), briefStat(stat)]);
      if (options.watch !== true) return;
      const changes = { path, scope: 'node', from: result.zxid, data: true, count: undefined } as const;
      await showChanges(context, `get ${path} -w`, changes);
    },
  }),
  defineCommand({
    name: 'stat',
    args: '<path>',
    summary: 'show all metadata of a znode',
    explanation:
      'czxid is the write that created the znode, mzxid the write that last changed its data, ' +
      'and pzxid the write that last created or deleted a child. version, cversion and aversion ' +
      'count the changes to its data, children and access control list. A TTL znode also has its TTL, ' +
      'and the earliest time of its expiry.',
    examples: ['stat /app'],
    argTypes: ['znode'],
    options: readOptions,
    run: async (context, [path = ''], options) => {
      const client = await context.connection.client();
      const read = toReadOptions(options);
      // Listing one child returns the stat and the responding server, without transferring the
      // data.
      const call = () => client.listChildren(path, { ...read, pageSize: 1, ...callOptions(context) });
      const { result, elapsedMs } = await timed(call);
      const facts = { ...attribution(result), version: result.stat.version, consistency: read.consistency, elapsedMs };
      const ttl = await readTtl(client, path, result.stat, callOptions(context));
      const object = { command: 'stat', path, stat: jsonStat(result.stat), ...ttl.fields };
      await answer(context, facts, object, () => [...fullStat(result.stat), ...ttl.lines]);
    },
  }),
  defineCommand({
    name: 'create',
    args: '<path> [data]',
    summary: 'create a znode',
    explanation:
      'The parent must exist, unless you pass -p: the missing parents are then created in the ' +
      'same atomic write. If you omit the data, it is null, which is different from empty ' +
      '(""). With -s the path is a prefix, and the cluster appends the number of children ' +
      'created under that parent so far, so no two callers get the same name. An ephemeral ' +
      'znode (-e) is deleted when its session closes or expires. A container (-c) is deleted ' +
      'soon after its last child. A znode with --ttl is deleted when it has no children and has ' +
      'not been modified for that long.',
    examples: [
      ...['create /app', 'create /app/config "a=1"', 'create /app/task- -s', 'create /app/me here -e'],
      ...['create /locks -c', 'create /app/cache x --ttl 10m', 'create /app --if-absent'],
      'create -p /app/eu/db primary',
    ],
    argTypes: ['znode'],
    isWrite: true,
    options: [
      ...modeOptions,
      { flags: '-p, --parents', summary: 'also create the missing parents, as persistent znodes without data' },
      { flags: '--if-absent', summary: 'succeed if the znode already exists, and leave it unchanged' },
      fromFile,
      sessionTimeoutOption,
    ],
    run: async (context, [path = '', word], options) => {
      const mode = createMode(options);
      const data = await readData(context, path, word, options);
      if (data === undefined && !context.shell) await refuseIgnoredInput();
      const session = mode.mode === 'ephemeral' ? await useSession(context, options) : undefined;
      const calls = session ?? (await context.connection.client());
      const flags = { ifAbsent: options.ifAbsent === true, parents: options.parents === true };
      const create = { ...mode, ...flags, ...callOptions(context) };
      const { result, elapsedMs } = await timed(() => calls.create(path, data ?? null, create));
      const { created, stat } = result;
      const facts = { ...attribution(result), version: stat.version, elapsedMs };
      const object = { command: 'create', path: result.path, created, stat: jsonStat(stat) };
      await answer(context, facts, object, () => [
        `${context.output.style.good(created ? 'created' : 'already exists')} ${escapeName(result.path)}`,
      ]);
      if (session) await keepUntilInterrupted(context, session, 'keeping the ephemeral znode');
    },
  }),
  defineCommand({
    name: 'put',
    args: '<path> [data]',
    summary: "set a znode's data, or create it with its missing parents",
    explanation:
      'It is one atomic write, which succeeds whether or not the znode exists. New znodes are ' +
      'persistent. An ephemeral or TTL znode is refused, because the value would vanish with it. ' +
      'Use `create` to fail if the znode exists, and `set` to fail if it does not. ' +
      'With --ttl it creates a TTL znode, or renews one that has this TTL, as a heartbeat needs. ' +
      'Any other znode then stays unchanged, and the command fails with NODE_EXISTS.',
    examples: ['put /app/config "a=1"', 'put /app/config --from-file config.yaml', 'put /workers/a alive --ttl 30s'],
    argTypes: ['znode'],
    isWrite: true,
    options: [ttlOption, fromFile],
    run: async (context, [path = '', word], options) => {
      const data = await readData(context, path, word, options);
      if (data === undefined) throw missingData();
      const client = await context.connection.client();
      const call = { ttlMs: options.ttl, ...callOptions(context) };
      const { result, elapsedMs } = await timed(() => client.put(path, data, call));
      const { created, stat } = result;
      const facts = { ...attribution(result), version: stat.version, elapsedMs };
      const object = { command: 'put', path, created, stat: jsonStat(stat) };
      await answer(context, facts, object, () => [
        `${context.output.style.good(created ? 'created' : 'set')} ${escapeName(path)}`,
      ]);
    },
  }),
  defineCommand({
    name: 'set',
    args: '<path> [data]',
    summary: "replace a znode's data",
    explanation:
      'With --if-mzxid the write is rejected unless the znode was last written at that zxid, which ' +
      '`get` shows. This lets you read, modify and write without overwriting a concurrent change. ' +
      '--if-version is weaker, because versions restart when a znode is created again. With ' +
      '--from-zxid an earlier value is restored: see `history`.',
    examples: [
      'set /app/config "a=2"',
      'set /app/config "a=2" --if-mzxid 1:5',
      'set /app/config --from-file config.yaml',
      'set /app/config --from-zxid 1:5',
    ],
    argTypes: ['znode'],
    isWrite: true,
    options: [
      ...conditionOptions,
      fromFile,
      {
        flags: '--from-zxid <zxid>',
        summary: 'restore the data that the znode had at this zxid',
        parse: parsers.typedZxid,
      },
    ],
    run: async (context, [path = '', word], options) => {
      const given = await readData(context, path, word, options);
      const at = options.fromZxid?.zxid;
      if (given === undefined && at === undefined) throw missingData();
      if (given !== undefined && at !== undefined)
        throw new UsageError('the data is given twice', 'Pass either the data or --from-zxid.');
      await requirePastZxid(context, path, options.fromZxid);
      const client = await context.connection.client();
      const data = given ?? (await client.get(path, { at, ...callOptions(context) })).data;
      const call = { ...toCondition(options), ...callOptions(context) };
      const { result, elapsedMs } = await timed(() => client.set(path, data, call));
      const facts = { ...attribution(result), version: result.stat.version, elapsedMs };
      const object = { command: 'set', path, stat: jsonStat(result.stat) };
      await answer(context, facts, object, () => [`${context.output.style.good('set')} ${escapeName(path)}`]);
    },
  }),
];
