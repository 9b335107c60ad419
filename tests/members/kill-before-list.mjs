/**
 * Preloaded into a server, this kills it at an exact point of a membership change. A member list
 * holds the members' addresses as text, so the socket writes that carry one can be counted. On
 * SIGUSR2 the server reads `{ address, write }` from the file in KILL_BEFORE_LIST, and then gets
 * SIGKILL in place of its write number `write` that contains `address`.
 */
import { readFileSync } from 'node:fs';
import { Socket } from 'node:net';
import process from 'node:process';

process.on('SIGUSR2', () => {
  const { address, write } = JSON.parse(readFileSync(process.env.KILL_BEFORE_LIST, 'utf8'));
  let count = 0;
  const inspect = (chunks) => {
    if (chunks.some((chunk) => chunk.includes?.(address)) && ++count === write) process.kill(process.pid, 'SIGKILL');
  };
  const { _write, _writev } = Socket.prototype;
  Socket.prototype._write = function (chunk, ...rest) {
    if (this.remotePort !== undefined) inspect([chunk]);
    return _write.call(this, chunk, ...rest);
  };
  Socket.prototype._writev = function (entries, ...rest) {
    if (this.remotePort !== undefined) inspect(entries.map(({ chunk }) => chunk));
    return _writev.call(this, entries, ...rest);
  };
  process.stdout.write('{"event":"armed"}\n');
});
