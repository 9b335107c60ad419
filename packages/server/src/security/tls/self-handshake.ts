import { once } from 'node:events';
import { Duplex } from 'node:stream';
import { connect, createServer, type TLSSocket } from 'node:tls';
import { optionsOf, verifyRemote, type TlsAcceptRules } from './tls-acceptor.ts';
import type { TlsMaterial } from './tls-files.ts';

/** What went wrong in a handshake. All fields are undefined if both sides accepted it. */
export interface HandshakeOutcome {
  /** Why the handshake could not be completed, whatever CAs are trusted. */
  readonly failure?: string;
  /** OpenSSL's code for why the connecting side does not trust the accepting side. */
  readonly distrust?: string | undefined;
  /** Why the accepting side rejects the connecting side. */
  readonly refusal?: string | undefined;
}

/**
 * Performs the TLS handshake of two servers that both have this material, over a connection in
 * memory. Host names are not checked. Never rejects.
 */
export async function selfHandshake(material: TlsMaterial, rules: TlsAcceptRules): Promise<HandshakeOutcome> {
  const near: Duplex = endTo(() => far);
  const far: Duplex = endTo(() => near);
  const sockets = [near, far];
  try {
    const server = createServer(optionsOf(material, rules));
    const accepted = new Promise<TLSSocket>((resolve, reject) => {
      server.on('tlsClientError', reject).on('secureConnection', (secure: TLSSocket) => {
        resolve(secure.on('error', () => undefined));
      });
    });
    const client = connect({
      socket: near,
      secureContext: material.context,
      rejectUnauthorized: false,
      checkServerIdentity: () => undefined,
    }).on('error', () => undefined);
    sockets.push(client);
    server.emit('connection', far);
    const [secure] = await Promise.all([accepted, once(client, 'secureConnect')]);
    sockets.push(secure);
    return {
      distrust: client.authorized ? undefined : String(client.authorizationError),
      refusal: verifyRemote(secure, rules),
    };
  } catch (error) {
    const { reason, message } = error as Error & { reason?: string };
    return { failure: reason ?? message };
  } finally {
    for (const socket of sockets.reverse()) socket.destroy();
  }
}

/** One end of a connection in memory. It delivers later, because OpenSSL is not reentrant. */
function endTo(other: () => Duplex): Duplex {
  return new Duplex({
    read: () => undefined,
    write(chunk: Buffer, _, done) {
      void Promise.resolve(Buffer.from(chunk)).then((bytes) => {
        other().push(bytes);
        done();
      });
    },
  });
}
