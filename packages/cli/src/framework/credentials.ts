import type { NodeClientOptions, TlsOptions } from '@zkl/client-sdk';
import { clientVariable } from '@zkl/client-sdk/internal/tools';
import { UsageError } from '../output/explain-error.ts';

/** How the command verifies servers, and how it authenticates to them. */
export interface CredentialOptions extends TlsOptions {
  readonly tokenFile?: string | undefined;
  readonly token?: string | undefined;
  readonly clearText?: boolean | undefined;
}

/**
 * Files that can be given by flag or environment variable. There is no flag for the bearer token
 * itself, because other users can see flags in `ps`.
 */
export const ACCESS_FILES = [
  {
    key: 'caFile',
    flag: '--ca-file',
    variable: 'ZKL_CA_FILE',
    summary: 'use TLS, and trust the CA certificates in this file',
  },
  {
    key: 'certFile',
    flag: '--cert-file',
    variable: 'ZKL_CERT_FILE',
    summary: 'use TLS, and present this client certificate',
  },
  {
    key: 'keyFile',
    flag: '--key-file',
    variable: 'ZKL_KEY_FILE',
    summary: 'the private key of the client certificate',
  },
  {
    key: 'tokenFile',
    flag: '--token-file',
    variable: 'ZKL_TOKEN_FILE',
    summary: 'authenticate with the bearer token in this file',
  },
] as const;

/**
 * Merges the settings. Precedence: flags, the connection string, non-empty environment variables.
 */
export function resolveCredentials(
  flags: CredentialOptions,
  query: CredentialOptions,
  variables: NodeJS.ProcessEnv,
): CredentialOptions {
  const variable = (name: string): string | undefined => clientVariable(variables, name);
  const files: CredentialOptions = Object.fromEntries(
    ACCESS_FILES.map(({ key, variable: name }) => [key, flags[key] ?? query[key] ?? variable(name)]),
  );
  return { ...query, ...files, token: variable('ZKL_TOKEN') };
}

/**
 * Builds the TLS and credential options for a client.
 *
 * @param local - The TLS files of a local cluster. Its client certificate is used only if the user
 *   gave neither a token nor a certificate.
 * @throws UsageError
 */
export function clientAccess(
  access: CredentialOptions = {},
  local?: TlsOptions,
): Pick<NodeClientOptions, 'tls' | 'credentials'> {
  const { token, tokenFile, clearText, serverName, caFile = local?.caFile } = access;
  if ((access.certFile === undefined) !== (access.keyFile === undefined)) {
    throw new UsageError(
      'a client certificate and its key must be given together',
      'Pass both --cert-file and --key-file. If one file contains both, pass it twice.',
    );
  }
  const shown = tokenFile !== undefined ? { tokenFile } : token !== undefined ? { token } : undefined;
  const { certFile, keyFile } = shown === undefined && access.certFile === undefined ? (local ?? access) : access;
  const tls = { caFile, certFile, keyFile, serverName };
  return {
    tls: Object.values(tls).some((value) => value !== undefined) ? tls : undefined,
    credentials: shown && { ...shown, clearText },
  };
}
