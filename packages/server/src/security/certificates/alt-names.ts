import { isIP } from 'node:net';
import { domainToASCII } from 'node:url';
import { CertificateError } from './certificate-error.ts';

/** A subject alternative name. */
export interface AltName {
  readonly type: 'dns' | 'ip' | 'url';
  readonly value: string;
}

const HOST_NAME = /^(?=.{1,253}$)(?:\*\.)?[\w-]{1,63}(?:\.[\w-]{1,63})*$/;
const URI = /^[a-z][a-z0-9+.-]*:[!-~]{1,1024}$/i;

/**
 * Classifies a name as an IP address, a DNS name or a URI. Only a client certificate may have a
 * URI, so that `db1:7001` is rejected for a server instead of being parsed as one.
 */
export function altNameOf(name: string, use: 'server' | 'client'): AltName {
  const address = name.replace(/^\[(.*)\]$/, '$1');
  if (isIP(address) === 4) return { type: 'ip', value: address };
  // Normalize through URL, which removes the dotted IPv4 suffix of an IPv6 address. The X.509
  // library would misparse it.
  if (isIP(address) === 6 && !address.includes('%'))
    return { type: 'ip', value: new URL(`http://[${address}]`).hostname.slice(1, -1) };
  if (use === 'client' && URI.test(name)) return { type: 'url', value: name };
  const host = (/^[ -~]*$/.test(name) ? name.toLowerCase() : domainToASCII(name)).replace(/\.$/, '');
  if (HOST_NAME.test(host)) return { type: 'dns', value: host };
  throw new CertificateError(
    `${JSON.stringify(name)} is neither a host name nor an IP address`,
    'Give each name separately and without a port, such as db1.example 10.0.0.1.',
  );
}
