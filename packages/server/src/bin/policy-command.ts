import { isValidPath } from '@zkl/wire';
import type { Command } from 'commander';
import { ANYONE } from '../security/auth/caller.js';
import { doubtsOf, explain } from '../security/auth/explain.js';
import { parsePolicy } from '../security/auth/parse-policy.js';
import type { Policy } from '../security/auth/policy.js';
import { ServerError } from '../base/server-error.js';
import { readTextFileSync } from '../base/read-text-file.js';

/** `zkl-server policy check` and `policy explain`: what a policy file means, without a server. */
export function addPolicyCommands(program: Command): void {
  const commands = program.command('policy').description('look at a policy file, without running');
  commands
    .command('check <file>')
    .description('find mistakes; exits with 2 and names their lines when the policy cannot be used')
    .action((file: string) => {
      const policy = readPolicy(file);
      const { digest, callers, groups, grants, cluster } = policy.content;
      for (const doubt of doubtsOf(policy)) console.log(`note: ${doubt}`);
      const counts = `callers: ${callers.size}, groups: ${groups.size}, grants: ${grants.length + cluster.length}`;
      console.log(`the policy can be used (digest: ${digest}, ${counts})`);
    });
  commands
    .command('explain <file>')
    .description('tell what a caller may do at a path, and which lines allow it')
    .option('--caller <name>', 'a caller of the policy', ANYONE)
    .option('--path <path>', 'the path of a znode', '/')
    .action((file: string, { caller, path }: { caller: string; path: string }) => {
      const policy = readPolicy(file);
      const names = [ANYONE, ...policy.content.callers];
      if (!names.includes(caller)) {
        throw new ServerError(
          'CONFIGURATION',
          `--caller ${caller}: ${file} has no such caller, but ${names.join(', ')}`,
        );
      }
      if (!isValidPath(path, false)) {
        throw new ServerError(
          'CONFIGURATION',
          `--path ${path}: a path starts with a slash, and has no empty, . or .. part`,
        );
      }
      console.log(explain(policy, caller, path).join('\n'));
      if (!policy.content.enforce) console.log('With "enforce: false" nothing is refused yet.');
    });
}

function readPolicy(file: string): Policy {
  return parsePolicy(readTextFileSync('the policy', file), file);
}
