import type { NodeClientOptions, TlsOptions } from '@zkl/client-sdk';
import { UsageError } from '../output/explain-error.js';

/** How the command checks servers, and shows who it is. */
export interface Access extends TlsOptions {
  readonly tokenFile?: string | undefined;
  readonly token?: string | undefined;
  readonly clearText?: boolean | undefined;
}

/** The files that a flag or a variable names. A token is no flag: every user sees those in `ps`. */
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

const QUERY_NAMES = [...ACCESS_FILES.map(({ key }) => key), 'serverName', 'clearText'];

/** Reads what stands behind the `?` of a connection string. @throws UsageError */
export function accessOfQuery(query: string): Access {
  const values = Object.fromEntries(new URLSearchParams(query));
  const unknown = Object.keys(values).find((name) => !QUERY_NAMES.includes(name));
  if (unknown !== undefined) {
    throw new UsageError(`unknown option "${unknown}" in --endpoints`, `The options are ${QUERY_NAMES.join(', ')}.`);
  }
  const { clearText = 'false' } = values;
  if (clearText !== 'true' && clearText !== 'false') {
    throw new UsageError(`invalid value "${clearText}" for clearText`, 'Use true or false.');
  }
  return { ...values, clearText: clearText === 'true' };
}

/** A flag counts first, then the connection string, then a variable that is not empty. */
export function accessOf(flags: Access, query: Access, variables: NodeJS.ProcessEnv): Access {
  const variable = (name: string): string | undefined => variables[name]?.trim() || undefined;
  const files: Access = Object.fromEntries(
    ACCESS_FILES.map(({ key, variable: name }) => [key, flags[key] ?? query[key] ?? variable(name)]),
  );
  return { ...query, ...files, token: variable('ZKL_TOKEN') };
}

/**
 * The options of a client.
 *
 * @param local - The files of a local cluster. Its certificate is for those who show nothing else.
 * @throws UsageError
 */
export function clientAccess(access: Access = {}, local?: TlsOptions): Pick<NodeClientOptions, 'tls' | 'credentials'> {
  const { token, tokenFile, clearText, serverName, caFile = local?.caFile } = access;
  if ((access.certFile === undefined) !== (access.keyFile === undefined)) {
    throw new UsageError(
      'a client certificate and its key must be given together',
      'Pass both --cert-file and --key-file.',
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
