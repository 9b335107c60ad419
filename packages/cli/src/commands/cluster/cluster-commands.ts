import { CLUSTER_SIZE_MAX } from '../../local-cluster/cluster-size.ts';
import { rememberedHint } from '../../local-cluster/config/config-file.ts';
import type { MemberStatus } from '../../local-cluster/members/member-status.ts';
import type { ProcessCluster } from '../../local-cluster/process-cluster.ts';
import { sizeOf } from '../../local-cluster/startup-errors.ts';
import { followLog, readLogTail } from '../../local-cluster/process/server-log.ts';
import { startProcessCluster } from '../../local-cluster/start-process-cluster.ts';
import { CommandError } from '../../output/explain-error.ts';
import type { ServerRow } from '../../output/server-row.ts';
import { type CommandSpec, defineCommand } from '../../framework/command.ts';
import { spellHint } from '../../framework/hints/format-suggested-command.ts';
import { consoleHint } from './console-command.ts';
import type { Context } from '../../framework/context.ts';
import { showMembers, unpinFrom } from './member-commands.ts';
import { integerFlag, integerIn, serverId } from '../../framework/arguments/option-parsers.ts';
import { showRows } from './connect-command.ts';

/** A row of the table for one member. */
export function rowOf({ id, address, pid, status, memberList, process, error }: MemberStatus): ServerRow {
  const absence = process === 'running' ? error : process;
  return { id, address, pid: status ? pid : undefined, status, memberList, absence: status ? undefined : absence };
}

/** The commands that run a cluster's processes on this machine. */
export const clusterCommands: readonly CommandSpec[] = [
  defineCommand({
    name: 'cluster start',
    summary: 'start a local cluster, with one process per server',
    explanation:
      'Each server has its own data directory and listens on one port. The command waits until ' +
      'the servers have elected a leader and are serving. They keep running after you close the ' +
      'terminal. A stopped cluster restarts with its existing data. The cluster directory gets a ' +
      '.gitignore, unless it is one that you also use for other files. The options of a successful ' +
      'start are remembered. Another --config replaces the file, and `--config /dev/null` drops it.',
    examples: ['cluster start --size 5', 'cluster start --size 3 --port-base 7001', 'cluster start --tls'],
    options: [
      {
        ...integerFlag('--size <n>', 1, CLUSTER_SIZE_MAX),
        summary: `number of servers: 1 to ${CLUSTER_SIZE_MAX} (default: 3)`,
      },
      {
        ...integerFlag('--port-base <port>', 1, 65_535),
        summary: 'port of server 1; the others use the next ports (default: any free ports)',
      },
      { flags: '--config <file>', type: 'file', summary: 'zkl-server configuration file for all servers' },
      { flags: '--tls', summary: 'require TLS: creates certificates and a policy; later commands authenticate as ops' },
      { flags: '--zookeeper', summary: 'also serve ZooKeeper clients, on the same ports' },
    ],
    run: async (context, _, options) => {
      const { connection, output, signal } = context;
      output.note(output.style.quiet('starting the servers and waiting until all of them are serving ...'));
      const began = performance.now();
      const cluster = await startProcessCluster({
        folder: connection.settings.folder ?? (await connection.folder()),
        size: options.size,
        portBase: options.portBase,
        configFile: options.config,
        tls: options.tls === true,
        policy: options.tls === true,
        zookeeper: options.zookeeper === true,
        signal,
      });
      // The servers must outlive this command, so use close(). Disposing would stop them.
      try {
        await connection.reset();
        await showStarted(context, cluster, performance.now() - began);
        if (options.config === undefined && cluster.configFile !== undefined)
          output.note(spellHint(context, rememberedHint(cluster.configFile)));
      } finally {
        await cluster.close();
      }
    },
  }),
  {
    name: 'cluster status',
    summary: 'show every server and its process, including servers that are down',
    explanation: 'As with `status`, the exit code is 0 if any server responds, and 1 if none does.',
    examples: ['cluster status'],
    run: async (context) => {
      await using cluster = await context.connection.cluster();
      const timeoutMs = context.timeoutMs ?? context.connection.settings.timeoutMs;
      const members = await cluster.status({ timeoutMs });
      showRows(context.output, 'cluster status', members.map(rowOf));
      noteOrigin(context, cluster);
      if (members.some(({ status }) => status)) return;
      const hint = members.some(({ process }) => process === 'running')
        ? 'See `cluster logs <id>`, or increase --timeout.'
        : 'Start the servers with `cluster start`.';
      throw new CommandError('CONNECTION_LOSS', `no server of the cluster in ${cluster.folder} responds`, hint);
    },
  },
  {
    name: 'cluster resize',
    args: '<size>',
    summary: 'add or remove servers while the cluster serves',
    explanation:
      'A new server joins as an observer, receives the data from the leader, and is promoted ' +
      'when that makes the number of voters odd. Shrinking removes the servers with the highest ' +
      'ids, stops them and deletes their data. Sessions, locks and watches continue. Servers ' +
      'that are down are started. If the command is interrupted, run it again, with any size.',
    examples: ['cluster resize 5', 'cluster resize 3'],
    isWrite: true,
    unknownHint: 'Run `cluster resize` again, with any size.',
    run: resize,
  },
  defineCommand({
    name: 'cluster stop',
    summary: 'stop all servers gracefully, and keep their data',
    examples: ['cluster stop', 'cluster stop --force'],
    options: [{ flags: '--force', summary: 'kill them immediately (kill -9)' }],
    run: async (context, _, options) => {
      await using cluster = await context.connection.cluster();
      const stopped = await cluster.stop({ force: options.force === true });
      context.output.answer({ command: 'cluster stop', stopped, folder: cluster.folder }, () =>
        stopped.length === 0
          ? 'no server was running'
          : `stopped server ${stopped.join(', ')}; the data is kept in ${cluster.folder}`,
      );
      noteOrigin(context, cluster);
    },
  }),
  {
    name: 'cluster destroy',
    summary: 'stop all servers and remove their data',
    examples: ['cluster destroy'],
    run: async (context) => {
      await using cluster = await context.connection.cluster();
      await cluster.destroy();
      await context.connection.reset();
      context.output.answer(
        { command: 'cluster destroy', folder: cluster.folder },
        () => `removed the cluster in ${cluster.folder}`,
      );
    },
  },
  defineCommand({
    name: 'cluster logs',
    args: '<server>',
    summary: "show a server's log",
    examples: ['cluster logs 2', 'cluster logs 2 --lines 200', 'cluster logs 2 --follow'],
    argTypes: ['server'],
    options: [
      { ...integerFlag('--lines <n>', 1, 100_000), summary: 'number of lines (default: 40)' },
      { flags: '--follow', summary: 'keep printing new lines until Ctrl-C' },
    ],
    run: async (context, [wanted = ''], options) => {
      const { connection, output, signal } = context;
      await using cluster = await connection.cluster();
      const { logFile } = cluster.member(serverId(wanted));
      const end = await sizeOf(logFile);
      // Log lines are already JSON, so they are printed unchanged, with or without --json.
      for (const { text } of await readLogTail(logFile, options.lines ?? 40)) output.raw(`${text}\n`);
      if (options.follow === true) for await (const bytes of followLog(logFile, end, signal)) output.raw(bytes);
    },
  }),
];

/** If the directory is a copy, tells the user which cluster owns the running servers. */
function noteOrigin({ output }: Context, { origin }: ProcessCluster): void {
  if (!origin) return;
  const servers =
    origin.pids.length === 0 ? '' : `; the servers with pids ${origin.pids.join(', ')} belong to the original`;
  output.note(`this directory is a copy of the cluster in ${origin.path}${servers}`);
}

async function showStarted(context: Context, cluster: ProcessCluster, elapsedMs: number): Promise<void> {
  const { output } = context;
  showRows(output, 'cluster start', (await cluster.status()).map(rowOf));
  output.note(`up in ${(elapsedMs / 1000).toFixed(1)} s · data and logs in ${cluster.folder}`);
  if (cluster.tls) output.note(`applications connect to ${cluster.connectionString}`);
  output.note(spellHint(context, consoleHint(cluster)));
  const { zookeeperConnectString: servers, tls } = cluster;
  if (servers !== undefined) {
    output.note(`ZooKeeper clients connect to ${servers}${tls ? `, with TLS and the CA in ${tls.caFile}` : ''}`);
  }
}

async function resize(context: Context, [wanted = '']: readonly string[]): Promise<void> {
  const { connection, output, signal } = context;
  const size = integerIn('the size', 1, CLUSTER_SIZE_MAX)(wanted);
  await using cluster = await connection.cluster();
  const onStep = (text: string): void => output.note(output.style.quiet(`${text} ...`));
  const { added, removed, memberList } = await cluster.resize(size, { signal, onStep });
  await unpinFrom(context, removed);
  showMembers(context, 'cluster resize', memberList, { added, removed });
}
