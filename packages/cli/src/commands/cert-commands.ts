import { existsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import {
  authorityFilesIn,
  CertificateError,
  describeCertificates,
  writeAuthority,
  writeCertificate,
  type CertificateFiles,
  type WriteOptions,
} from '@zkl/server/certificates';
import { TLS_FOLDER } from '../cluster/cluster-tls.js';
import { showName } from '../output/bytes.js';
import { UsageError } from '../output/explain-error.js';
import { renewClusterCertificate, writeClusterSecrets } from '../secrets/cluster-secrets.js';
import type { CommandSpec, OptionSpec } from './command.js';
import type { Context } from './context.js';
import { integerIn } from './option-parsers.js';

type Options = Readonly<Record<string, unknown>>;

const CALLER_NAME = /^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$/;

const daysFlag = (days: number): OptionSpec => ({
  flags: '--days <n>',
  summary: `how long it is valid (default: ${days})`,
  parse: integerIn('--days', 1, 36_500),
});

const writeFlags = (days: number): OptionSpec[] => [
  { flags: '--out <folder>', summary: 'where the files go (default: here)' },
  daysFlag(days),
  { flags: '--force', summary: 'replace files that are there' },
];

const signedFlags: readonly OptionSpec[] = [
  {
    flags: '--authority <folder>',
    summary: "where ca.pem and ca.key are (default: in --out, here, or the local cluster's)",
  },
  ...writeFlags(365),
];

/** The commands that make and show certificates. They need no server. */
export const certCommands: readonly CommandSpec[] = [
  {
    name: 'cert ca',
    summary: 'make an authority: ca.pem for everybody, ca.key to sign with',
    examples: ['cert ca', 'cert ca --out certs'],
    options: writeFlags(3650),
    run: explained(async ({ output }, _, options) => {
      const files = await writeAuthority(writeOptionsOf(options));
      output.answer({ command: 'cert ca', ...files }, () => wrote(files));
      output.note('whoever has ca.key can pose as anybody: no server needs it');
    }),
  },
  {
    name: 'cert server',
    args: '<names...>',
    summary: 'make the certificate of a server, for its host names and addresses',
    examples: ['cert server db1.example 10.0.0.1'],
    options: signedFlags,
    run: explained(async (context, names, options) => {
      const fileName = (names[0] ?? '').replace('*', 'wildcard').replaceAll(/[^\p{L}\d.-]/gu, '_');
      const authority = await findAuthority(context, options);
      const files = await writeCertificate({ ...writeOptionsOf(options), authority, use: 'server', names, fileName });
      context.output.answer({ command: 'cert server', ...files, caFile: authority.certFile }, () =>
        wrote(files, authority),
      );
    }),
  },
  {
    name: 'cert client',
    args: '<caller>',
    summary: 'make the certificate of a client, and print its line for the policy',
    examples: ['cert client billing'],
    options: signedFlags,
    run: explained(client),
  },
  {
    name: 'cert cluster',
    args: '[names...]',
    summary: 'make all that servers need: certificate, peer secret, policy and tokens',
    teaches:
      'All servers share one certificate, so give every name by which one of them is reached. The ' +
      'policy has two callers: ops may do everything, and backup may save backups. The key of the ' +
      'authority goes into another folder, which no server needs. An authority that is there is used.',
    examples: ['cert cluster db1.example db2.example db3.example localhost', 'cert cluster --renew'],
    options: [
      { flags: '--out <folder>', summary: 'where the files for the servers go (default: secrets)' },
      { flags: '--authority <folder>', summary: 'where ca.key is kept (default: authority, beside --out)' },
      daysFlag(365),
      { flags: '--renew', summary: 'replace only the certificate and its key; without names it keeps its own' },
    ],
    run: explained(cluster),
  },
  {
    name: 'cert show',
    args: '<file>',
    summary: 'show the names, the uses and the last day of the certificates in a file',
    examples: ['cert show billing.pem'],
    run: explained(show),
  },
];

async function client(context: Context, [caller = '']: readonly string[], options: Options): Promise<void> {
  if (!CALLER_NAME.test(caller) || caller === 'anyone') {
    const hint = 'Take up to 64 letters, digits, dots, dashes and underscores, and not "anyone".';
    throw new UsageError(`${JSON.stringify(caller)} is no name for a caller`, hint);
  }
  const name = `zkl:${caller}`;
  const authority = await findAuthority(context, options);
  const subject = { use: 'client', names: [name], fileName: caller } as const;
  const files = await writeCertificate({ ...writeOptionsOf(options), authority, ...subject });
  const line = `${caller}: { certificate: "${name}" }`;
  context.output.answer(
    { command: 'cert client', ...files, caFile: authority.certFile, line },
    () => `${wrote(files, authority)}\nits line for the policy, below callers:\n  ${line}`,
  );
}

async function cluster({ output }: Context, names: readonly string[], options: Options): Promise<void> {
  const {
    out: folder = 'secrets',
    authority = join(folder, '..', 'authority'),
    days,
  } = options as {
    out?: string;
    authority?: string;
    days?: number;
  };
  const write = options.renew === true ? renewClusterCertificate : writeClusterSecrets;
  const files = await write({ folder, authorityFolder: authority, names, days });
  const [certificate] = await describeCertificates(join(folder, 'server.pem'));
  const facts = { names: certificate!.names, validUntil: certificate!.validUntil.toISOString() };
  const authorityKeyFile = authorityFilesIn(authority).keyFile;
  output.answer({ command: 'cert cluster', folder: resolve(folder), files, authorityKeyFile, ...facts }, () =>
    [
      `wrote into ${resolve(folder)}: ${files.join(', ')}`,
      `the certificate names ${facts.names.join(', ')}, and is valid until ${facts.validUntil.slice(0, 10)}`,
    ].join('\n'),
  );
  output.note(`keep ${authorityKeyFile} for --renew, and away from the servers: it can vouch for anybody`);
}

async function show({ output }: Context, [file = '']: readonly string[]): Promise<void> {
  for (const { validFrom, validUntil, ...facts } of await describeCertificates(file)) {
    const times = { validFrom: validFrom.toISOString(), validUntil: validUntil.toISOString() };
    const daysLeft = Math.floor((validUntil.getTime() - Date.now()) / 86_400_000);
    output.answer({ command: 'cert show', ...facts, ...times }, () =>
      [
        `subject  ${showName(facts.subject)}`,
        `names    ${facts.names.map(showName).join(', ') || 'none'}`,
        `uses     ${facts.uses.join(', ') || 'neither server nor client'}`,
        `issuer   ${showName(facts.issuer)}`,
        `valid    ${times.validFrom} to ${times.validUntil} (${daysLeft < 0 ? 'expired' : `days left: ${daysLeft}`})`,
        `sha256   ${facts.fingerprint}`,
      ].join('\n'),
    );
  }
}

function writeOptionsOf({ out = '.', days, force }: Options): WriteOptions {
  return { folder: out as string, days: days as number | undefined, force: force === true };
}

async function findAuthority({ connection }: Context, options: Options): Promise<CertificateFiles> {
  if (typeof options.authority === 'string') return authorityFilesIn(options.authority);
  const folders = [writeOptionsOf(options).folder, '.', join(await connection.folder(), TLS_FOLDER)];
  const found = folders.map(authorityFilesIn).find(({ keyFile }) => existsSync(keyFile));
  if (found) return found;
  throw new UsageError(
    'there is no authority to sign with: no ca.key is here, and no local cluster has TLS',
    'Make one with `zkl cert ca`, or name its folder with --authority.',
  );
}

function wrote({ certFile, keyFile }: CertificateFiles, authority?: CertificateFiles): string {
  return `wrote ${certFile} and ${keyFile}${authority ? `\nsigned by ${authority.certFile}` : ''}`;
}

function explained(run: CommandSpec['run']): CommandSpec['run'] {
  return (...call) =>
    run(...call).catch((error: unknown) => {
      throw error instanceof CertificateError ? new UsageError(error.message, error.hint) : error;
    });
}
