/**
 * Identifies processes on Windows, where only PowerShell, which starts slowly, reports a start
 * time. A process instead holds a marker: a temporary file that is open for exclusive access.
 * Windows closes and deletes it when the process exits, however that happens.
 */
import { randomUUID } from 'node:crypto';
import { closeSync, constants, openSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

/** Flags of libuv on Windows, which `fs.constants` lacks: no sharing, and delete on close. */
const UV_FS_O_EXLOCK = 0x1000_0000;
const UV_FS_O_TEMPORARY = 0x40;

/** An open marker. A child process that inherits `fd` holds it too. */
export interface Marker {
  readonly path: string;
  readonly fd: number;
}

export function openMarker(): Marker {
  const path = join(tmpdir(), `zkl-${randomUUID()}.marker`);
  const { O_CREAT, O_EXCL, O_RDWR } = constants;
  return { path, fd: openSync(path, O_CREAT | O_EXCL | O_RDWR | UV_FS_O_EXLOCK | UV_FS_O_TEMPORARY) };
}

/** Whether the process with this id still holds its marker. */
export function holdsMarker(pid: number, path: string): boolean {
  try {
    // A power failure leaves the file behind, so its existence proves nothing.
    closeSync(openSync(path, 'r'));
    return false;
  } catch (error) {
    // EBUSY if it is held, or EPERM if it belongs to another user or is being deleted.
    return (error as NodeJS.ErrnoException).code !== 'ENOENT' && exists(pid);
  }
}

function exists(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'EPERM';
  }
}
