import { writeFile } from 'node:fs/promises';
import type { Identity } from '@zkl/client-sdk';
import { showLines } from '../../output/format-value.ts';
import { CommandError, UsageError } from '../../output/explain-error.ts';
import { newToken } from '../../secrets/new-token.ts';
import { hideFromGit } from '../../secrets/hide-from-git.ts';
import { type CommandSpec, defineCommand } from '../../framework/command.ts';
import { callOptions, type Context } from '../../framework/context.ts';

/** The authentication commands. */
export const authCommands: readonly CommandSpec[] = [
  {
    name: 'whoami',
    summary: 'show which caller you are authenticated as, and your permissions',
    explanation:
      'The server looks up your bearer token or client certificate in its policy. A token takes ' +
      'precedence over a certificate. With neither, you are the caller "anyone". This command ' +
      'needs no permission and no quorum. Each server reads its own policy file: to query a ' +
      'specific server, list only that server in --endpoints.',
    examples: ['whoami'],
    run: whoami,
  },
  defineCommand({
    name: 'auth token',
    args: '<caller>',
    summary: 'generate a bearer token, and print its entry for the policy',
    explanation:
      'This command does not contact a server. The token has 256 random bits. The policy stores ' +
      'only its SHA-256 hash, so the policy file is not a secret. The token is valid from when ' +
      'the servers load its entry until you remove the entry.',
    options: [
      {
        flags: '--out <file>',
        type: 'file',
        summary: 'write the token to a new file that only you can read (default: print it)',
      },
    ],
    examples: ['auth token deploy --out deploy.token'],
    run: async ({ output }, [caller = ''], options) => {
      if (!/^[A-Za-z0-9][\w.-]{0,63}$/.test(caller) || caller === 'anyone') {
        const hint =
          'Use up to 64 characters from A-Z a-z 0-9 . _ -, starting with a letter or digit. "anyone" is reserved.';
        throw new UsageError(`"${caller}" is not a valid caller name`, hint);
      }
      const file = options.out;
      const { token, hash } = newToken();
      // Quote names that YAML would parse as a number, boolean or null.
      const key = /^(?:\d.*|true|false|null)$/i.test(caller) ? `"${caller}"` : caller;
      const line = `${key}: { token: "${hash}" }`;
      if (file !== undefined) await writeSecret(file, token);
      const where = file === undefined ? `The token is shown only once:\n  ${token}` : `The token is in ${file}.`;
      output.verbatim(
        { command: 'auth token', caller, hash, line, ...(file === undefined ? { token } : { file }) },
        () => `${where}\nPut this line under "callers:" in the policy:\n  ${line}`,
      );
      if (file !== undefined) await hideFromGit(output, file);
    },
  }),
];

async function whoami(context: Context): Promise<void> {
  const client = await context.connection.client();
  const identity = await client.cluster.whoami(callOptions(context));
  if (identity.caller === '') {
    const hint = 'Check `callers` in the policy. Servers reload a changed policy within 10 s.';
    throw new CommandError('CREDENTIALS_REFUSED', identity.note, hint);
  }
  const grants = identity.grants.map((grant) => ({ ...grant }));
  context.output.answer({ command: 'whoami', ...identity, grants }, () => showLines(describe(identity).join('\n  ')));
}

function describe(identity: Identity): string[] {
  const { caller, by, groups, certificateNames, tokenHoldsMs, note } = identity;
  const lines = [by === 'none' ? caller : `${caller}, by ${by === 'jwt' ? 'signed token' : by}`, ...rightsOf(identity)];
  if (groups.length > 0) lines.push(`groups: ${groups.join(', ')}`);
  if (certificateNames.length > 0) lines.push(`names in the certificate: ${certificateNames.join(', ')}`);
  if (tokenHoldsMs > 0) lines.push(`the token expires in ${Math.ceil(tokenHoldsMs / 1000)} s`);
  return note === '' ? lines : [...lines, note];
}

function rightsOf({ caller, grants, clusterRights, policyDigest, policyEnforced }: Identity): string[] {
  if (policyDigest === '') return ['this server has no policy: every caller has full access'];
  const lines = grants.map(
    ({ allow, path, to }) => `${allow.join(' and ')} at ${path}${to === caller ? '' : ` (as ${to})`}`,
  );
  if (grants.some(({ allow }) => allow.includes('zookeeper'))) {
    lines.push('the right "zookeeper" allows ZooKeeper clients to read and write, and gives nothing to this client');
  }
  if (clusterRights.length > 0) lines.push(`${clusterRights.join(' and ')} the cluster`);
  if (lines.length === 0) lines.push('no grants');
  return policyEnforced ? lines : [...lines, 'the policy is not enforced: every caller has full access'];
}

async function writeSecret(file: string, token: string): Promise<void> {
  try {
    await writeFile(file, `${token}\n`, { flag: 'wx', mode: 0o600 });
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error;
    throw new CommandError(
      'FILE_EXISTS',
      `${file} already exists, and may hold a token that is in use`,
      'Choose another file, or remove this one.',
    );
  }
}
