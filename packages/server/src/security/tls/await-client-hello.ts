import type { Socket } from 'node:net';

const HEADER_BYTES = 5;
const RECORD_BYTES_MAX = 16_384;

/**
 * Calls `onWhole` once the first TLS record has arrived completely, with the socket paused and the
 * bytes pushed back. Waiting here keeps a partial ClientHello from using a handshake slot or
 * OpenSSL memory.
 *
 * @param head - The bytes already read from the socket.
 */
export function whenFirstRecord(socket: Socket, head: Buffer, onWhole: () => void): void {
  let read = Buffer.alloc(0);
  const onData = (piece: Buffer): void => {
    read = Buffer.concat([read, piece]);
    if (read.byteLength < HEADER_BYTES) return;
    const bytes = read.readUInt16BE(3);
    if (bytes > RECORD_BYTES_MAX) return void socket.destroy();
    if (read.byteLength < HEADER_BYTES + bytes) return;
    socket.off('data', onData).pause().unshift(read);
    onWhole();
  };
  socket.on('data', onData).resume();
  onData(head);
}
