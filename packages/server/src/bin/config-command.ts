import type { Command } from 'commander';
import { stringify } from 'yaml';
import { AccessControl } from '../security/auth/access-control.ts';
import { checkKeySet } from '../security/auth/key-set.ts';
import { WatchedFiles } from '../base/files/watched-files.ts';
import { silentLogger, type Logger } from '../base/logging/logger.ts';
import { printableOptions } from '../options/resolve-options.ts';
import { watchSecrets } from '../peer/connection/peer-security.ts';
import { checkTls } from '../security/tls/check-tls.ts';
import { addOptionFlags, loadOptionsAndWarn, printWarning } from './option-flags.ts';

/**
 * Adds `zkl-server config print` and `config check`, which show and validate the options without
 * starting a server.
 */
export function addConfigCommands(program: Command): void {
  const config = program.command('config').description('show or validate the options without starting a server');
  addOptionFlags(config.command('print'))
    .description('print the effective options as YAML, with secrets masked')
    .option('--json', 'print JSON, including the source of each option')
    .action((flags: { json?: boolean }, command: Command) => {
      const { options, origins } = loadOptionsAndWarn(command);
      const printable = printableOptions(options);
      if (flags.json === true)
        console.log(JSON.stringify({ options: printable, origins: Object.fromEntries(origins) }, undefined, 2));
      else console.log(stringify(JSON.parse(JSON.stringify(printable))).trimEnd());
    });
  addOptionFlags(config.command('check'))
    .description('validate the options; if they are invalid, print the problems and exit with 2')
    .action(async (_flags: unknown, command: Command) => {
      const { options } = loadOptionsAndWarn(command);
      // Load the certificates, secrets and policy as a server does at startup, to find errors in
      // them too.
      const files = new WatchedFiles(silentLogger);
      for (const warning of await checkTls(options, files)) printWarning(warning);
      if (options.peerSecretFile !== undefined) watchSecrets(options.peerSecretFile, files);
      if (options.auth.jwksFile !== undefined) checkKeySet(options.auth.jwksFile);
      const logger: Logger = { ...silentLogger, warn: (_fields, message) => printWarning(message) };
      new AccessControl(options, logger, files).stop();
      console.log('the options are valid');
    });
}
