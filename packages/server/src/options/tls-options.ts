import type { ParsedOptions } from './define-options.js';

type Given = ParsedOptions['tls'];

/** The group `tls`, with the defaults that depend on other options. */
export interface TlsOptions extends Given {
  readonly peers: NonNullable<Given['peers']>;
  readonly clientCertificates: NonNullable<Given['clientCertificates']>;
}

/** Fills in these defaults. */
export function settleTls(tls: Given): TlsOptions {
  const { mode, caFile } = tls;
  return {
    ...tls,
    peers: tls.peers ?? peersByDefault(tls),
    clientCertificates: tls.clientCertificates ?? (caFile !== undefined || mode === 'auto' ? 'optional' : 'none'),
  };
}

/**
 * Without a `caFile` a server has nothing to judge others by. And servers of the release before
 * speak clear text to each other in every mode, so their options must not require TLS.
 */
function peersByDefault({ mode, caFile }: Given): TlsOptions['peers'] {
  if (caFile === undefined || mode === 'auto' || mode === 'off') return 'off';
  return 'optional';
}

const OWN_FILES = ['certFile', 'keyFile'] as const;

type Contradiction = { readonly key: string; readonly problem: string } | undefined;

/** What does not fit together in the group, for a cluster of so many servers. */
export function tlsContradiction(tls: TlsOptions, servers: number): Contradiction {
  if (tls.mode === 'auto') return autoContradiction(tls, servers);
  const missing = OWN_FILES.find((name) => tls[name] === undefined);
  if (tls.mode !== 'off' && missing !== undefined)
    return { key: `tls.${missing}`, problem: `with tls.mode ${tls.mode} a server needs a certificate and its key` };
  if (tls.mode === 'off' && tls.peers !== 'off')
    return { key: 'tls.peers', problem: 'it needs tls.mode optional or required' };
  if (tls.clientCertificates === 'none' || tls.caFile !== undefined) return undefined;
  const problem = 'it is needed to judge the certificates of clients, which tls.clientCertificates asks for';
  return { key: 'tls.caFile', problem };
}

function autoContradiction(tls: TlsOptions, servers: number): Contradiction {
  if (servers > 1) {
    const problem =
      'it is for one server alone, since several need one authority: take required, and see `zkl help cert`';
    return { key: 'tls.mode', problem };
  }
  const given = OWN_FILES.find((name) => tls[name] !== undefined);
  return given && { key: `tls.${given}`, problem: 'with tls.mode auto the server makes its own: take required' };
}
