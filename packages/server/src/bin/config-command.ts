import type { Command } from 'commander';
import { stringify } from 'yaml';
import { AccessControl } from '../security/auth/access-control.js';
import { WatchedFiles } from '../base/watched-files.js';
import { silentLogger } from '../base/logger.js';
import { printableOptions } from '../options/resolve-options.js';
import { watchSecrets } from '../peer/peer-security.js';
import { checkTls } from '../security/tls/check-tls.js';
import { addOptionFlags, loadProcessOptions } from './option-flags.js';

/** `zkl-server config print` and `config check`: what the server would run with, without running it. */
export function addConfigCommands(program: Command): void {
  const config = program.command('config').description('look at the options, without running');
  addOptionFlags(config.command('print'))
    .description('print the options in force, as YAML; secrets are masked')
    .option('--json', 'as JSON, with where each came from')
    .action((flags: { json?: boolean }, command: Command) => {
      const { options, origins } = loadProcessOptions(command);
      const printable = printableOptions(options);
      if (flags.json === true)
        console.log(JSON.stringify({ options: printable, origins: Object.fromEntries(origins) }, undefined, 2));
      else console.log(stringify(JSON.parse(JSON.stringify(printable))).trimEnd());
    });
  addOptionFlags(config.command('check'))
    .description('check the options; exits with 2 and says what is wrong when they cannot be used')
    .action((_flags: unknown, command: Command) => {
      const { options } = loadProcessOptions(command);
      // It reads all files as a start does.
      const files = new WatchedFiles(silentLogger);
      const warning = checkTls(options, files);
      if (warning !== undefined) console.error(`warning: ${warning}`);
      if (options.peerSecretFile !== undefined) watchSecrets(options.peerSecretFile, files);
      new AccessControl(options, silentLogger, files).stop();
      console.log('the options can be used');
    });
}
