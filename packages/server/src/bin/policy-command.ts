import { findPathProblem } from '@zkl/wire';
import type { Command } from 'commander';
import { ANYONE } from '../security/auth/caller.ts';
import { policyWarnings, explain } from '../security/auth/explain-policy.ts';
import { parsePolicy } from '../security/auth/parse-policy.ts';
import type { Policy } from '../security/auth/policy.ts';
import { ServerError } from '../base/errors/server-error.ts';
import { readTextFileSync } from '../base/files/read-text-file.ts';

/**
 * Adds `zkl-server policy check` and `policy explain`, which evaluate a policy file without a
 * server.
 */
export function addPolicyCommands(program: Command): void {
  const commands = program.command('policy').description('validate or explain a policy file without starting a server');
  commands
    .command('check <file>')
    .description('validate a policy; if it is invalid, print the errors with line numbers and exit with 2')
    .action((file: string) => {
      const policy = readPolicy(file);
      const { digest, callers, groups, grants, cluster } = policy.content;
      for (const warning of policyWarnings(policy)) console.log(`note: ${warning}`);
      const counts = `callers: ${callers.size}, groups: ${groups.size}, grants: ${grants.length + cluster.length}`;
      console.log(`the policy is valid (digest: ${digest}, ${counts})`);
    });
  commands
    .command('explain <file>')
    .description('show the rights of a caller at a path, and the policy lines that grant them')
    .option('--caller <name>', 'a caller defined in the policy', ANYONE)
    .option('--path <path>', 'the path of a znode', '/')
    .action((file: string, { caller, path }: { caller: string; path: string }) => {
      const policy = readPolicy(file);
      const names = [ANYONE, ...policy.content.callers];
      if (!names.includes(caller)) {
        throw new ServerError(
          'CONFIGURATION',
          `--caller ${caller}: ${file} has no such caller; it defines ${names.join(', ')}`,
        );
      }
      const problem = findPathProblem(path);
      if (problem !== undefined) throw new ServerError('CONFIGURATION', `--path ${path} ${problem}`);
      console.log(explain(policy, caller, path).join('\n'));
      if (!policy.content.enforce) console.log('The policy has "enforce: false", so no call is rejected yet.');
    });
}

function readPolicy(file: string): Policy {
  return parsePolicy(readTextFileSync('the policy', file), file);
}
