import type { Socket } from 'node:net';

const HEADER_BYTES = 5;
const RECORD_BYTES_MAX = 16_384;

/**
 * Calls back when the first TLS record has come whole; the socket is paused and holds it again. So
 * half a hello takes neither a place among the handshakes nor memory of OpenSSL.
 *
 * @param head - What was read of it so far.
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
