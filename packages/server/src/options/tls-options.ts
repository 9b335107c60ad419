import type { ParsedOptions } from './define-options.ts';

type Given = ParsedOptions['tls'];

/** The `tls` options, with the defaults that depend on other options filled in. */
export interface TlsOptions extends Given {
  readonly peers: NonNullable<Given['peers']>;
  readonly clientCertificates: NonNullable<Given['clientCertificates']>;
}

/**
 * Fills in the defaults of `tls.peers` and `tls.clientCertificates`, which depend on the mode and
 * the CA file.
 */
export function settleTls(tls: Given): TlsOptions {
  const { mode, caFile } = tls;
  return {
    ...tls,
    peers: tls.peers ?? peersByDefault(tls),
    clientCertificates: tls.clientCertificates ?? (caFile !== undefined || mode === 'auto' ? 'optional' : 'none'),
  };
}

/** The default of `tls.peers`. Without a `caFile`, a server cannot verify its peers. */
function peersByDefault({ mode, caFile }: Given): TlsOptions['peers'] {
  if (mode === 'required') return 'required';
  if (caFile === undefined || mode === 'auto' || mode === 'off') return 'off';
  return 'optional';
}

const OWN_FILES = ['certFile', 'keyFile'] as const;

/** The problem with a missing `tls.caFile` under `tls.peers: required`. */
export const NO_CA_FOR_PEERS = [
  'TLS between servers is required, and needs the root CA that has signed their certificates.',
  'If that CA is public, also set tls.clientCertificates to none.',
  'In a running cluster, set tls.peers to optional until every server has the file.',
  'For clear text between servers, set tls.peers to off',
].join(' ');

type Contradiction = { readonly key: string; readonly problem: string } | undefined;

/** Returns the first conflict among the `tls` options, for a cluster with `servers` members. */
export function tlsContradiction(tls: TlsOptions, servers: number): Contradiction {
  if (tls.mode === 'auto') return autoContradiction(tls, servers);
  const missing = OWN_FILES.find((name) => tls[name] === undefined);
  if (tls.mode !== 'off' && missing !== undefined)
    return { key: `tls.${missing}`, problem: `with tls.mode ${tls.mode} a server needs a certificate and its key` };
  if (tls.mode === 'off' && tls.peers !== 'off')
    return { key: 'tls.peers', problem: 'TLS between servers needs tls.mode optional or required' };
  if (tls.peers === 'required' && servers > 1 && tls.caFile === undefined)
    return { key: 'tls.caFile', problem: NO_CA_FOR_PEERS };
  if (tls.clientCertificates === 'none' || tls.caFile !== undefined) return undefined;
  const problem = 'a CA file is needed to verify the client certificates that tls.clientCertificates asks for';
  return { key: 'tls.caFile', problem };
}

function autoContradiction(tls: TlsOptions, servers: number): Contradiction {
  if (servers > 1) {
    const problem =
      'auto works only in a single-server cluster, because several servers need a common CA: use required, and see `zkl help cert`';
    return { key: 'tls.mode', problem };
  }
  const given = OWN_FILES.find((name) => tls[name] !== undefined);
  return (
    given && {
      key: `tls.${given}`,
      problem: 'with tls.mode auto the server generates its own certificate: set tls.mode to required to use this file',
    }
  );
}
