import { type ConnectOpts, Socket, type SocketConstructorOpts } from 'node:net';
import { Duplex } from 'node:stream';

/** A connection: a `Duplex` of `node:stream`, such as a socket. Told in full, so that the types of this package hold where those of Node.js are missing. */
export interface DialedConnection {
  readonly destroyed: boolean;
  write(chunk: Uint8Array): boolean;
  end(): unknown;
  destroy(error?: Error): unknown;
  on(event: string, listener: (...told: never[]) => void): unknown;
}

/** Opens a connection to a server, which need not stand yet. What it throws, or the connection's error, is a lost connection. */
export type Dial = (address: { readonly host: string; readonly port: number }) => DialedConnection;

/** What a socket reads at once, at most. */
const READ_BYTES_MAX = 65_536;

/** Where all connections read to: what came is handed on, as a copy, before anybody reads again. */
let readBuffer: Uint8Array | undefined;

/**
 * A socket that is to be connected. Without `onread` Node.js makes room for 64 KiB each time that
 * something comes, mostly a hundred bytes or a few thousand, and takes it through the buffers of a
 * stream: for many connections of which each has little to say that was a quarter of what hearing
 * it cost.
 */
export function makeSocket(): Socket {
  const buffer = (readBuffer ??= new Uint8Array(READ_BYTES_MAX));
  const callback = (bytes: number, from: Uint8Array): boolean => {
    socket.emit('data', Buffer.from(from.subarray(0, bytes)));
    return true;
  };
  // The constructor takes what the types know of `connect` alone.
  const options: SocketConstructorOpts & ConnectOpts = { onread: { buffer, callback } };
  const socket = new Socket(options);
  return socket;
}

/** A connection to where the URL says, as it is. */
export function dialTo(dial: Dial, url: URL): Duplex {
  const defaultPort = url.protocol === 'https:' ? 443 : 80;
  const port = url.port === '' ? defaultPort : Number(url.port);
  return attempt(() => {
    const connection = dial({ host: hostOf(url), port }) as Duplex & Partial<Pick<Socket, 'setNoDelay'>>;
    // A socket of the program's own would hold back the end of a request for 40 ms, until the one before it is acknowledged.
    connection.setNoDelay?.(true);
    return connection;
  });
}

/** As the URL writes it, IPv6 stands in brackets. */
export function hostOf(url: URL): string {
  return url.hostname.replace(/^\[(.*)\]$/, '$1');
}

/** A connection that breaks at once, in place of an exception. */
function attempt(dial: () => Duplex): Duplex {
  try {
    return dial();
  } catch (thrown) {
    const broken = new Duplex({ read: () => undefined, write: (_chunk, _encoding, done) => done() });
    const error = thrown instanceof Error ? thrown : new Error(String(thrown));
    process.nextTick(() => broken.destroy(error));
    return broken;
  }
}
