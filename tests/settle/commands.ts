/** Every command of `zkl`. `settle.nightly.test.ts` fails if one is missing. */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { schedule } from '@zkl/client-sdk';
import { saveBackup } from '@zkl/client-sdk/backup';
import type { Scene } from './scene.ts';

/** How to run a command. */
export interface CommandRun {
  /** The words after the command's name. */
  readonly words?: readonly string[];
  readonly stdin?: string;
  /** For a command that runs until Ctrl-C: the output after which it gets one. */
  readonly stopAt?: RegExp;
  /** Default: 0. */
  readonly exitCode?: number;
}

/** Prepares a run, with a client of the test's process. An array is short for its words. */
export type Command = (scene: Scene) => string[] | CommandRun | Promise<string[] | CommandRun>;

const PROGRAM = ['--', process.execPath, '--version'];
const RARELY = '0 0 29 2 *';
const EXPORT = JSON.stringify({ format: 'zkl-export/1', znodes: [{ path: '.', value: '2' }] });

const plain: Command = () => [];
const onZnode: Command = ({ path }) => [path];
const withValue: Command = ({ path }) => [path, '2'];
const toNewPath: Command = ({ path }) => [path, `${path}-new`];

async function defineJob({ client, name }: Scene): Promise<string[]> {
  await using job = schedule(client, name, { cron: RARELY }, () => undefined);
  await job.ready;
  return [name];
}

/** The commands that take the addresses of a cluster. */
export const COMMANDS: Readonly<Record<string, Command>> = {
  ls: onZnode,
  tree: onZnode,
  cd: onZnode,
  get: onZnode,
  stat: onZnode,
  create: ({ path }) => [`${path}/new`],
  put: withValue,
  set: withValue,
  delete: onZnode,
  rm: ({ path }) => ['-r', path],
  history: onZnode,
  watch: async ({ client, path }) => {
    const { zxid } = await client.set(path, '2');
    await client.set(path, '3');
    return [path, '--from', `0x${zxid.toString(16)}`, '--count', '1'];
  },
  txn: ({ path }) => ['set', path, '2'],
  count: onZnode,
  quota: onZnode,
  'quota set': ({ path }) => [path, '--count-soft', '10'],
  'quota remove': onZnode,
  du: onZnode,
  find: onZnode,
  cp: toNewPath,
  mv: toNewPath,
  export: onZnode,
  import: ({ path }) => ({ words: [path], stdin: EXPORT }),
  apply: async ({ directory, path }) => {
    await writeFile(join(directory, 'new'), '1');
    return [directory, path];
  },
  undo: async ({ client, path }) => {
    const { zxid } = await client.set(path, '2');
    await client.set(path, '3');
    return [path, '--at', `0x${zxid.toString(16)}`];
  },
  lock: ({ path }) => [path, ...PROGRAM],
  elect: ({ path }) => [path, ...PROGRAM],
  locks: plain,
  // The lock has no holder.
  'locks cancel': ({ path }) => ({ words: [path], exitCode: 1 }),
  sessions: plain,
  'sessions end': async ({ client }) => [`0x${(await client.session()).id.toString(16)}`],
  clients: plain,
  session: () => ['open'],
  schedule: ({ name }) => ({ words: [name, '--cron', '* * * * * *', ...PROGRAM], stopAt: /^v\d+/m }),
  schedules: plain,
  'schedules run': defineJob,
  // The job has no failed run.
  'schedules retry': async (scene) => ({ words: await defineJob(scene), exitCode: 2 }),
  // The job has no open run.
  'schedules cancel': async (scene) => ({ words: await defineJob(scene), exitCode: 2 }),
  'schedules pause': defineJob,
  'schedules resume': defineJob,
  'schedules remove': defineJob,
  write: () => ['1'],
  guess: async ({ client }) => client.register.write('1').then(() => ['1']),
  read: async ({ client }) => client.register.write('1').then(() => []),
  connect: () => ['3'],
  status: plain,
  console: () => ({ stopAt: /http:/ }),
  members: plain,
  // The cluster refuses this, and so keeps its three servers.
  'members remove': () => ({ words: ['1', '2', '3'], exitCode: 2 }),
  lead: plain,
  level: plain,
  limits: plain,
  'backup save': ({ directory }) => [directory],
  'backup verify': async ({ client, directory }) => [(await saveBackup(client, directory)).path!],
  'backup follow': ({ directory }) => ({ words: [join(directory, 'followed')], stopAt: /caught up/ }),
  bench: () => ['--seconds', '1', '--warmup-seconds', '0', '--in-flight', '1'],
  whoami: plain,
};

/** The commands of a local cluster, which take no address, in an order in which all succeed. */
export const LOCAL_COMMANDS: readonly (readonly [name: string, ...words: string[]])[] = [
  ['cluster start', '--size', '3'],
  ['cluster status'],
  ['cluster logs', '1'],
  ['cluster kill-leader'],
  ['cluster restart'],
  ['cluster kill', 'follower'],
  ['cluster resize', '1'],
  ['cluster stop'],
  ['cluster destroy'],
];
