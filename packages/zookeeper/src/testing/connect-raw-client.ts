import type { Duplex } from 'node:stream';
import { RawClient, type ConnectOptions, type ConnectResponse } from './raw-client.ts';

/** A raw client on a socket. */
export interface TcpClient {
  readonly client: RawClient;
  /** Undefined if the server closed the connection without a response. */
  readonly connected: ConnectResponse | undefined;
}

/**
 * Sends a connect request on a TCP or TLS socket, which may still be connecting, and waits for the
 * response. The caller destroys the socket.
 */
export async function connectRawClient(socket: Duplex, options: ConnectOptions = {}): Promise<TcpClient> {
  const client = new RawClient((bytes) => socket.write(bytes));
  socket.on('data', (chunk: Buffer) => client.onData(chunk));
  socket.on('error', () => undefined);
  socket.on('close', () => client.onClose());
  return { client, connected: await client.connect(options) };
}
