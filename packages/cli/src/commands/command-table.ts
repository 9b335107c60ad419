import { copyCommands } from './znodes/copy-commands.js';
import { exportCommand } from './znodes/export-command.js';
import { importCommands } from './znodes/import-commands.js';
import { searchCommands } from './znodes/search-commands.js';
import { authCommands } from './security/auth-commands.js';
import { backupCommands } from './cluster/backup-commands.js';
import { benchCommand } from './cluster/bench-command.js';
import { cancelCommand } from './schedules/cancel-command.js';
import { certCommands } from './security/cert-commands.js';
import { clusterCommands } from './cluster/cluster-commands.js';
import { clusterFaultCommands } from './cluster/cluster-fault-commands.js';
import type { CommandSpec } from '../framework/command.js';
import { consoleCommand } from './cluster/console-command.js';
import { deleteCommands } from './znodes/delete-commands.js';
import { directoryCommands } from './shell/directory-commands.js';
import { helpCommand } from '../framework/help-command.js';
import { historyCommand } from './znodes/history-command.js';
import { inspectCommands } from './locks/sessions-and-locks-commands.js';
import { jobCommands } from './shell/background-job-commands.js';
import { electCommand } from './locks/elect-command.js';
import { kubernetesPodCommands } from './cluster/kubernetes-pod-commands.js';
import { kubernetesSecretsCommand } from './cluster/kubernetes-secrets-command.js';
import { levelCommands } from './cluster/level-and-limits-commands.js';
import { listCommand } from './znodes/list-command.js';
import { lockCommand } from './locks/lock-command.js';
import { memberCommands } from './cluster/member-commands.js';
import { sessionCommand } from './locks/session-command.js';
import { previewCommand } from './schedules/preview-command.js';
import { programCommands } from './shell/program-commands.js';
import { registerCommands } from './znodes/register-commands.js';
import { scheduleCommand } from './schedules/schedule-command.js';
import { schedulesCommands } from './schedules/schedules-commands.js';
import { connectCommands } from './cluster/connect-command.js';
import { statusCommand } from './cluster/status-command.js';
import { subtreeCommands } from './znodes/count-and-quota-commands.js';
import { transactionCommand } from './znodes/transaction-command.js';
import { znodeCommands } from './znodes/znode-commands.js';
import { treeCommand } from './znodes/tree-command.js';
import { undoCommand } from './znodes/undo-command.js';
import { watchCommand } from './znodes/watch-commands.js';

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
