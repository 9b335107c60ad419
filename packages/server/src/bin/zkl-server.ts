#!/usr/bin/env node
/**
 * The `zkl-server` program. The server itself is a library that never exits or handles signals.
 * This directory adds what a standalone process needs: flags, signal handling and exit codes, and
 * the offline commands `inspect`, `restore`, `import`, `config` and `policy`.
 */
import { nudgeThreadPool } from '@zkl/log-store/internal';
import { Command } from 'commander';
import { rewriteCommandHint } from '../base/command-line/rewrite-command-hints.js';
import { requireNode } from '../base/process/require-nodejs.js';
import { VERSION } from '../base/version.js';
import { tuneV8 } from './tune-v8.js';
import { addChartCommands } from './helm-restore-commands.js';
import { addConfigCommands } from './config-command.js';
import { addInspectCommand } from './inspect-command.js';
import { addPolicyCommands } from './policy-command.js';
import { addImportCommand, addRestoreCommand } from './restore-command.js';
import { addRunCommand } from './run-command.js';
import { commonOptionsHelp } from './option-flags.js';
import { exitWith } from './exit.js';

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
