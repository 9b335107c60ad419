import { copyCommands } from './znodes/copy-commands.ts';
import { exportCommand } from './znodes/export-command.ts';
import { importCommands } from './znodes/import-commands.ts';
import { searchCommands } from './znodes/search-commands.ts';
import { authCommands } from './security/auth-commands.ts';
import { backupCommands } from './cluster/backup-commands.ts';
import { benchCommand } from './cluster/bench-command.ts';
import { cancelCommand } from './schedules/cancel-command.ts';
import { certCommands } from './security/cert-commands.ts';
import { clusterCommands } from './cluster/cluster-commands.ts';
import { clusterFaultCommands } from './cluster/cluster-fault-commands.ts';
import type { CommandSpec } from '../framework/command.ts';
import { consoleCommand } from './cluster/console-command.ts';
import { deleteCommands } from './znodes/delete-commands.ts';
import { directoryCommands } from './shell/directory-commands.ts';
import { helpCommand } from '../framework/help-command.ts';
import { historyCommand } from './znodes/history-command.ts';
import { inspectCommands } from './locks/sessions-and-locks-commands.ts';
import { jobCommands } from './shell/background-job-commands.ts';
import { electCommand } from './locks/elect-command.ts';
import { kubernetesPodCommands } from './cluster/kubernetes-pod-commands.ts';
import { kubernetesSecretsCommand } from './cluster/kubernetes-secrets-command.ts';
import { levelCommands } from './cluster/level-and-limits-commands.ts';
import { listCommand } from './znodes/list-command.ts';
import { lockCommand } from './locks/lock-command.ts';
import { memberCommands } from './cluster/member-commands.ts';
import { sessionCommand } from './locks/session-command.ts';
import { previewCommand } from './schedules/preview-command.ts';
import { programCommands } from './shell/program-commands.ts';
import { registerCommands } from './znodes/register-commands.ts';
import { scheduleCommand } from './schedules/schedule-command.ts';
import { schedulesCommands } from './schedules/schedules-commands.ts';
import { connectCommands } from './cluster/connect-command.ts';
import { statusCommand } from './cluster/status-command.ts';
import { subtreeCommands } from './znodes/count-and-quota-commands.ts';
import { transactionCommand } from './znodes/transaction-command.ts';
import { znodeCommands } from './znodes/znode-commands.ts';
import { treeCommand } from './znodes/tree-command.ts';
import { undoCommand } from './znodes/undo-command.ts';
import { watchCommand } from './znodes/watch-commands.ts';

function group(title: string, commands: readonly CommandSpec[]): CommandSpec[] {
  return commands.map((command) => ({ ...command, group: title }));
}

/**
 * All commands, grouped by job, in the order in which `help` lists them. The argument parser, the
 * help, tab completion and the reference page are all generated from this table.
 */
export const commandTable: readonly CommandSpec[] = [
  ...group('Read and write znodes', [
    listCommand,
    treeCommand,
    ...directoryCommands,
    ...znodeCommands,
    ...deleteCommands,
    historyCommand,
    undoCommand,
    watchCommand,
    transactionCommand,
  ]),
  ...group('Search, copy and import subtrees', [
    ...subtreeCommands,
    ...searchCommands,
    ...copyCommands,
    exportCommand,
    ...importCommands,
  ]),
  ...group('Locks and sessions', [lockCommand, electCommand, ...inspectCommands, sessionCommand]),
  ...group('Scheduled jobs', [scheduleCommand, ...schedulesCommands, cancelCommand, previewCommand]),
  ...group('Try a cluster on this machine', [
    ...clusterCommands.slice(0, 3),
    ...clusterFaultCommands,
    ...clusterCommands.slice(3),
    ...registerCommands,
  ]),
  ...group('Operate a cluster', [
    ...connectCommands,
    statusCommand,
    consoleCommand,
    ...memberCommands,
    ...levelCommands,
    ...backupCommands,
    benchCommand,
    ...kubernetesPodCommands,
    kubernetesSecretsCommand,
  ]),
  ...group('Security', [...authCommands, ...certCommands]),
  ...group('This program', [helpCommand(() => commandTable), ...jobCommands, ...programCommands]),
];
