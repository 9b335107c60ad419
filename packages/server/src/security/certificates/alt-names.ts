import { isIP } from 'node:net';
import { domainToASCII } from 'node:url';
import { CertificateError } from './certificate-error.js';

/** A subject alternative name. */
export interface AltName {
  readonly type: 'dns' | 'ip' | 'url';
  readonly value: string;
}

const HOST_NAME = /^(?=.{1,253}$)(?:\*\.)?[\w-]{1,63}(?:\.[\w-]{1,63})*$/;
const URI = /^[a-z][a-z0-9+.-]*:[!-~]{1,1024}$/i;

/** Only a client may have a URI: for a server `db1:7001` is a mistake. */
export function altNameOf(name: string, use: 'server' | 'client'): AltName {
  const address = name.replace(/^\[(.*)\]$/, '$1');
  if (isIP(address) === 4) return { type: 'ip', value: address };
  // A URL writes IPv6 without the dotted form, which the library would misread.
  if (isIP(address) === 6 && !address.includes('%'))
    return { type: 'ip', value: new URL(`http://[${address}]`).hostname.slice(1, -1) };
  if (use === 'client' && URI.test(name)) return { type: 'url', value: name };
  const host = (/^[ -~]*$/.test(name) ? name.toLowerCase() : domainToASCII(name)).replace(/\.$/, '');
  if (HOST_NAME.test(host)) return { type: 'dns', value: host };
  throw new CertificateError(
    `${JSON.stringify(name)} is neither a host name nor an IP address`,
    'Write each name by itself and without a port, such as db1.example 10.0.0.1.',
  );
}
