import { existsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import {
  authorityFilesIn,
  describeCertificates,
  writeAuthority,
  writeCertificate,
  type CertificateFiles,
  type WriteOptions,
} from '@zkl/server/internal/certificates';
import { TLS_DIRECTORY } from '../../local-cluster/config/cluster-tls.ts';
import { escapeName } from '../../output/format-value.ts';
import { UsageError } from '../../output/explain-error.ts';
import { renewClusterCertificate, writeClusterSecrets } from '../../secrets/cluster-secrets.ts';
import { hideFromGit } from '../../secrets/hide-from-git.ts';
import { type CommandSpec, defineCommand, type OptionSpec } from '../../framework/command.ts';
import type { OptionValues } from '../../framework/option-values.ts';
import type { Context } from '../../framework/context.ts';
import { integerFlag } from '../../framework/arguments/option-parsers.ts';

const CALLER_NAME = /^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$/;

const daysFlag = (days: number) =>
  ({
    ...integerFlag('--days <n>', 1, 36_500),
    summary: `validity period in days (default: ${days})`,
  }) as const satisfies OptionSpec;

const writeFlags = (days: number) =>
  [
    { flags: '--out <directory>', type: 'directory', summary: 'output directory (default: the current directory)' },
    daysFlag(days),
    { flags: '--force', summary: 'overwrite existing files' },
  ] as const satisfies readonly OptionSpec[];

const signedFlags = [
  {
    flags: '--authority <directory>',
    type: 'directory',
    summary: "directory of ca.pem and ca.key (default: --out, the current directory, or the local cluster's)",
  },
  ...writeFlags(365),
] as const satisfies readonly OptionSpec[];

/** The commands that make and show certificates. They need no server. */
export const certCommands: readonly CommandSpec[] = [
  defineCommand({
    name: 'cert ca',
    summary: 'create a CA: the certificate ca.pem and the signing key ca.key',
    examples: ['cert ca', 'cert ca --out certs'],
    options: writeFlags(3650),
    run: async ({ output }, _, options) => {
      const files = await writeAuthority(writeOptionsOf(options));
      output.answer({ command: 'cert ca', ...files }, () => wrote(files));
      output.note('keep ca.key secret: it can sign a certificate for any identity, and servers do not need it');
      await hideFromGit(output, files.keyFile);
    },
  }),
  defineCommand({
    name: 'cert server',
    args: '<names...>',
    summary: 'create a server certificate for the given host names and IP addresses',
    examples: ['cert server db1.example 10.0.0.1'],
    options: signedFlags,
    run: async (context, names, options) => {
      const fileName = (names[0] ?? '').replace('*', 'wildcard').replaceAll(/[^\p{L}\d.-]/gu, '_');
      const authority = await findAuthority(context, options);
      const files = await writeCertificate({ ...writeOptionsOf(options), authority, use: 'server', names, fileName });
      context.output.answer({ command: 'cert server', ...files, caFile: authority.certFile }, () =>
        wrote(files, authority),
      );
      await hideFromGit(context.output, files.keyFile);
    },
  }),
  defineCommand({
    name: 'cert client',
    args: '<caller>',
    summary: 'create a client certificate, and print its entry for the policy',
    examples: ['cert client billing'],
    options: signedFlags,
    run: async (context, [caller = ''], options) => {
      if (!CALLER_NAME.test(caller) || caller === 'anyone') {
        const hint = 'Use up to 64 letters, digits, dots, dashes and underscores. "anyone" is reserved.';
        throw new UsageError(`${JSON.stringify(caller)} is not a valid caller name`, hint);
      }
      const name = `zkl:${caller}`;
      const authority = await findAuthority(context, options);
      const subject = { use: 'client', names: [name], fileName: caller } as const;
      const files = await writeCertificate({ ...writeOptionsOf(options), authority, ...subject });
      const line = `${caller}: { certificate: "${name}" }`;
      context.output.verbatim(
        { command: 'cert client', ...files, caFile: authority.certFile, line },
        () => `${wrote(files, authority)}\nadd this line under "callers:" in the policy:\n  ${line}`,
      );
      await hideFromGit(context.output, files.keyFile);
    },
  }),
  defineCommand({
    name: 'cert cluster',
    args: '[names...]',
    summary: 'create everything that servers need: certificate, peer secret, policy and tokens',
    explanation:
      'All servers share one certificate, so list every name that is used to reach any of them. ' +
      "The policy has two callers: ops has full access, and backup may save backups. The CA's " +
      'key is written to a separate directory, which servers do not need. If that directory ' +
      'already has a CA, it is reused.',
    examples: ['cert cluster db1.example db2.example db3.example localhost', 'cert cluster --renew'],
    options: [
      {
        flags: '--out <directory>',
        type: 'directory',
        summary: "output directory for the servers' files (default: secrets)",
      },
      {
        flags: '--authority <directory>',
        type: 'directory',
        summary: 'directory of ca.key (default: authority, next to --out)',
      },
      daysFlag(365),
      { flags: '--renew', summary: 'replace only the certificate and its key; keeps the old names if none are given' },
    ],
    run: async ({ output }, names, options) => {
      const { out: directory = 'secrets', authority = join(directory, '..', 'authority'), days } = options;
      const write = options.renew === true ? renewClusterCertificate : writeClusterSecrets;
      const files = await write({ folder: directory, authorityFolder: authority, names, days });
      const [certificate] = await describeCertificates(join(directory, 'server.pem'));
      const facts = { names: certificate!.names, validUntil: certificate!.validUntil.toISOString() };
      const authorityKeyFile = authorityFilesIn(authority).keyFile;
      output.answer({ command: 'cert cluster', folder: resolve(directory), files, authorityKeyFile, ...facts }, () =>
        [
          `wrote into ${resolve(directory)}: ${files.join(', ')}`,
          `the certificate covers ${facts.names.join(', ')}, and is valid until ${facts.validUntil.slice(0, 10)}`,
        ].join('\n'),
      );
      output.note(
        `keep ${authorityKeyFile} for --renew, and away from the servers: it can sign a certificate for any identity`,
      );
      const secrets = files.filter((name) => !/\.(?:pem|yaml)$/.test(name)).map((name) => resolve(directory, name));
      await hideFromGit(output, ...secrets, authorityKeyFile);
    },
  }),
  {
    name: 'cert show',
    args: '<file>',
    argTypes: ['file'],
    summary: 'show the names, key usages and expiry of the certificates in a file',
    examples: ['cert show billing.pem'],
    run: show,
  },
];

async function show({ output }: Context, [file = '']: readonly string[]): Promise<void> {
  for (const { validFrom, validUntil, ...facts } of await describeCertificates(file)) {
    const times = { validFrom: validFrom.toISOString(), validUntil: validUntil.toISOString() };
    const daysLeft = Math.floor((validUntil.getTime() - Date.now()) / 86_400_000);
    output.answer({ command: 'cert show', ...facts, ...times }, () =>
      [
        `subject  ${escapeName(facts.subject)}`,
        `names    ${facts.names.map(escapeName).join(', ') || 'none'}`,
        `uses     ${facts.uses.join(', ') || 'neither server nor client'}`,
        `issuer   ${escapeName(facts.issuer)}`,
        `valid    ${times.validFrom} to ${times.validUntil} (${daysLeft < 0 ? 'expired' : `days left: ${daysLeft}`})`,
        `sha256   ${facts.fingerprint}`,
      ].join('\n'),
    );
  }
}

function writeOptionsOf({ out = '.', days, force }: OptionValues<ReturnType<typeof writeFlags>>): WriteOptions {
  return { folder: out, days: days, force: force === true };
}

async function findAuthority(
  { connection }: Context,
  options: OptionValues<typeof signedFlags>,
): Promise<CertificateFiles> {
  if (typeof options.authority === 'string') return authorityFilesIn(options.authority);
  const folders = [writeOptionsOf(options).folder, '.', join(await connection.folder(), TLS_DIRECTORY)];
  const found = folders.map(authorityFilesIn).find(({ keyFile }) => existsSync(keyFile));
  if (found) return found;
  throw new UsageError(
    'no CA to sign with: ca.key was not found, and no local cluster uses TLS',
    'Create a CA with `zkl cert ca`, or specify its directory with --authority.',
  );
}

function wrote({ certFile, keyFile }: CertificateFiles, authority?: CertificateFiles): string {
  return `wrote ${certFile} and ${keyFile}${authority ? `\nsigned by ${authority.certFile}` : ''}`;
}
