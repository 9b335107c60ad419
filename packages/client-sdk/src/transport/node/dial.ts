import { Socket } from 'node:net';
import { Duplex } from 'node:stream';
import { isError } from '@zkl/wire/internal';

/**
 * A connection: a `Duplex` from `node:stream`, such as a socket. The members are spelled out so
 * that this package's types compile without the Node.js type definitions.
 */
export interface DialedConnection {
  readonly destroyed: boolean;
  write(chunk: Uint8Array): boolean;
  end(): unknown;
  destroy(error?: Error): unknown;
  on(event: string, listener: () => void): unknown;
}

/**
 * Opens a connection to a server, and may return it while it is still connecting. An exception, or
 * an error on the connection, counts as a lost connection.
 */
export type Dial = (address: { readonly host: string; readonly port: number }) => DialedConnection;

/** The maximum number of bytes per socket read. */
const READ_BYTES_MAX = 65_536;

/** The read buffer that all sockets share. Each chunk is copied out before the next read. */
let readBuffer: Uint8Array | undefined;

/**
 * Creates an unconnected socket that reads into the shared buffer. Without `onread`, Node.js
 * allocates 64 KiB for every read, although most are a few hundred or thousand bytes, and passes
 * the data through stream buffers. With many low-traffic connections that was a quarter of the cost
 * of receiving.
 */
export function makeSocket(): Socket {
  const buffer = (readBuffer ??= new Uint8Array(READ_BYTES_MAX));
  const callback = (bytes: number, from: Uint8Array): boolean => {
    socket.emit('data', Buffer.from(from.subarray(0, bytes)));
    return true;
  };
  const socket = new Socket({ onread: { buffer, callback } });
  return socket;
}

/** Connects to the URL's host and port with the given dialer. */
export function dialTo(dial: Dial, url: URL): Duplex {
  const defaultPort = url.protocol === 'https:' ? 443 : 80;
  const port = url.port === '' ? defaultPort : Number(url.port);
  return attempt(() => {
    const connection = dial({ host: hostOf(url), port }) as Duplex & Partial<Pick<Socket, 'setNoDelay' | 'unref'>>;
    // Disable Nagle's algorithm on a custom socket, or it delays the end of a request by 40 ms
    // while it waits for an ACK.
    connection.setNoDelay?.(true);
    connection.unref?.();
    // A socket gets a new handle for each address that it tries.
    connection.on('connect', () => connection.unref?.());
    return connection;
  });
}

/** The URL's host name, without the brackets around an IPv6 address. */
export function hostOf(url: URL): string {
  return url.hostname.replace(/^\[(.*)\]$/, '$1');
}

/** Turns an exception from `dial` into a connection that fails immediately. */
function attempt(dial: () => Duplex): Duplex {
  try {
    return dial();
  } catch (thrown) {
    const broken = new Duplex({ read: () => undefined, write: (_chunk, _encoding, done) => done() });
    const error = isError(thrown) ? thrown : new Error(String(thrown));
    process.nextTick(() => broken.destroy(error));
    return broken;
  }
}
