#!/usr/bin/env node
/**
 * The `zkl-server` program. The server itself is a library that never exits or handles signals.
 * This directory adds what a standalone process needs: flags, signal handling and exit codes, and
 * the offline commands `inspect`, `restore`, `import`, `config` and `policy`.
 */
import { nudgeThreadPool } from '@zkl/log-store/internal';
import { Command } from 'commander';
import { rewriteCommandHint } from '../base/command-line/rewrite-command-hints.ts';
import { requireNode } from '../base/process/require-nodejs.ts';
import { VERSION } from '../base/version.ts';
import { tuneV8 } from './tune-v8.ts';
import { addChartCommands } from './helm-restore-commands.ts';
import { addConfigCommands } from './config-command.ts';
import { addInspectCommand } from './inspect-command.ts';
import { addPolicyCommands } from './policy-command.ts';
import { addImportCommand, addRestoreCommand } from './restore-command.ts';
import { addRunCommand } from './run-command.ts';
import { commonOptionsHelp } from './option-flags.ts';
import { exitWith } from './exit.ts';

const program = new Command('zkl-server')
  .description('The server of zkl, a distributed coordination service.')
  .version(VERSION)
  .showHelpAfterError(rewriteCommandHint('(zkl-server run --help lists the options)'))
  .addHelpText('after', commonOptionsHelp)
  .hook('preAction', (_program, command) => {
    // `run` sets the flags itself, once its server has started.
    if (command.name() !== 'run') tuneV8();
  })
  .exitOverride();
addRunCommand(program);
addInspectCommand(program);
addRestoreCommand(program);
addImportCommand(program);
addChartCommands(program);
addConfigCommands(program);
addPolicyCommands(program);

nudgeThreadPool();
try {
  requireNode({ disk: true, network: true });
  await program.parseAsync();
} catch (error) {
  exitWith(error);
}
