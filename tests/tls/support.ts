import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { copyFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { connect, type ConnectionOptions, type TLSSocket } from 'node:tls';
import { isZklError } from '@zkl/client-sdk';
import { writeAuthority, writeCertificate } from '@zkl/server/internal/certificates';
import { type Cleanup, temporaryDirectory } from '../support/cleanup.ts';
import { until } from '../support/until.ts';

export interface Files {
  readonly caFile: string;
  readonly certFile: string;
  readonly keyFile: string;
}

export interface Authority {
  readonly caFile: string;
  server(names?: readonly string[], days?: number): Promise<Files>;
  client(name?: string, days?: number): Promise<Files>;
}

/**
 * Creates a test CA. Each certificate that it issues gets its own files, including a copy of
 * `caFile`.
 */
export async function newAuthority(cleanup: Cleanup): Promise<Authority> {
  const folder = await temporaryDirectory(cleanup);
  const authority = await writeAuthority({ folder });
  let made = 0;
  const make = async (use: 'server' | 'client', names: readonly string[], days?: number): Promise<Files> => {
    const fileName = `${use}-${(made += 1)}`;
    const caFile = join(folder, `${fileName}-ca.pem`);
    await copyFile(authority.certFile, caFile);
    return { caFile, ...(await writeCertificate({ folder, authority, use, names, fileName, days })) };
  };
  return {
    caFile: authority.certFile,
    server: (names = ['127.0.0.1', 'localhost'], days) => make('server', names, days),
    client: (name = 'zkl:billing', days) => make('client', [name], days),
  };
}

/** Overwrites a `caFile`, so that its owner trusts exactly these CAs. */
export function trust({ caFile }: Files, ...authorities: Authority[]): Promise<void> {
  return writeFile(caFile, Buffer.concat(authorities.map((authority) => readFileSync(authority.caFile))));
}

/** Overwrites a certificate and its key with new ones. */
export async function renew(files: Files, next: Files): Promise<void> {
  await copyFile(next.certFile, files.certFile);
  await copyFile(next.keyFile, files.keyFile);
}

export function pemsOf({ caFile, certFile, keyFile }: Partial<Files>) {
  const read = (file?: string): Buffer | undefined => (file === undefined ? undefined : readFileSync(file));
  return { ca: read(caFile), cert: read(certFile), key: read(keyFile) };
}

/** Opens a TLS connection, and waits for the handshake. */
export async function handshake(port: number, files: Partial<Files>, more: ConnectionOptions = {}): Promise<TLSSocket> {
  const socket = connect({ host: '127.0.0.1', port, ...pemsOf(files), ...more }).on('error', () => socket.destroy());
  await once(socket, 'secureConnect');
  return socket;
}

export const GET_METRICS = 'GET /metrics HTTP/1.1\r\nhost: localhost\r\nconnection: close\r\n\r\n';

/** Sends bytes, and returns everything that the server sends until it closes the connection. */
export async function answerTo(socket: TLSSocket, bytes: string | Buffer): Promise<string> {
  let answer = '';
  socket.on('data', (piece: Buffer) => (answer += piece.toString())).write(bytes);
  await until('the end of the connection', () => socket.destroyed);
  return answer;
}

/** Resolves with `served` if the call succeeds, and otherwise with the error's message. */
export function outcomeOf(promise: Promise<unknown>): Promise<string> {
  return promise.then(
    () => 'served',
    (error: unknown) => (isZklError(error) ? error.message : String(error)),
  );
}
