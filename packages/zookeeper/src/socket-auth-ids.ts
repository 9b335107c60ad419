import type { AuthId } from '@zkl/wire';
import { x509Subject } from './x509-subject.ts';

/**
 * The auth IDs that a connection has without an `auth` request: `ip` and `x509`.
 *
 * @param certificate - The DER of the client certificate, if the TLS handshake has verified one.
 */
export function socketAuthIds(remoteAddress: string | undefined, certificate: Buffer | undefined): AuthId[] {
  // A dual-stack socket reports IPv4 addresses as `::ffff:a.b.c.d`.
  const address = remoteAddress?.replace(/^::ffff:(?=\d+\.)/, '');
  const subject = certificate && x509Subject(certificate);
  return [
    ...(address === undefined ? [] : [{ scheme: 'ip', id: address }]),
    ...(subject === undefined ? [] : [{ scheme: 'x509', id: subject }]),
  ];
}
