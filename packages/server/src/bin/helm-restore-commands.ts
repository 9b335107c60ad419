import type { Command } from 'commander';
import { moveDataAside } from '@zkl/log-store';
import { OldServers } from '../backup/restore/probe-old-servers.ts';
import { serveSources } from '../backup/restore/remote/serve-sources.ts';
import { restoreError } from '../backup/restore/restore-checks.ts';
import { ServerError } from '../base/errors/server-error.ts';
import type { ServerOptions } from '../options/resolve-options.ts';
import { addOptionFlags, loadOptionsAndWarn } from './option-flags.ts';

/**
 * Adds the steps of a restore that only the Helm chart runs. They take the server's options, and
 * are left out of the help.
 */
export function addChartCommands(program: Command): void {
  const serve = program
    .command('serve-backups', { hidden: true })
    .description('read the backups in a directory for "zkl-server restore --via", which runs on another host')
    .argument('<directory>');
  addOptionFlags(serve).action(async (directory: string) => {
    exitOnSignal(0);
    await serveSources(directory, loadOptionsAndWarn(serve).options);
    console.log(`Serving the backups in ${directory}`);
  });

  const aside = program
    .command('set-aside', { hidden: true })
    .description('rename the data directory to DIRECTORY.before-NAME, so that this server starts empty')
    .argument('<name>', 'a name that is new for each restore');
  addOptionFlags(aside).action(async (name: string) => {
    exitOnSignal(1);
    console.log(await setAside(name, loadOptionsAndWarn(aside).options));
  });
}

/** As PID 1 in a container, the process would ignore signals that have no handler. */
function exitOnSignal(exitCode: number): void {
  for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => process.exit(exitCode));
}

async function setAside(name: string, options: ServerOptions): Promise<string> {
  try {
    if (!/^[\w.-]+$/.test(name))
      throw new ServerError('CONFIGURATION', 'the name may have only letters, digits, ".", "_" and "-"');
    // A Job that was delayed must not empty a member of a cluster that has started since.
    const servers = new OldServers(options, true, new AbortController().signal);
    const path = await moveDataAside(options.dataFolder, name, () => servers.check());
    return path === undefined ? `${options.dataFolder} has no data` : `Moved ${options.dataFolder} to ${path}`;
  } catch (error) {
    throw restoreError(error, 'No data was deleted');
  }
}
