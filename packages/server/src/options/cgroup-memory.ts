import { readFileSync } from 'node:fs';
import { join } from 'node:path';

/** For cgroup v1 and v2: the line in /proc/self/cgroup, the mount point, and the limits' files. */
const HIERARCHIES = [
  { line: /^\d+:memory:(.*)$/m, mount: 'sys/fs/cgroup/memory', files: ['memory.limit_in_bytes'] },
  { line: /^0::(.*)$/m, mount: 'sys/fs/cgroup', files: ['memory.max', 'memory.high'] },
] as const;

/**
 * The lowest memory limit among this process's cgroup and its visible ancestors, or Infinity.
 * `process.constrainedMemory` ignores the ancestors, such as a systemd slice.
 */
export function cgroupMemoryBytes(root = '/'): number {
  const membership = readOrEmpty(join(root, 'proc/self/cgroup'));
  let lowest = Infinity;
  for (const { line, mount, files } of HIERARCHIES) {
    const names = line.exec(membership)?.[1]?.split('/') ?? [];
    // The mounted cgroups are no ancestors of a process outside its cgroup namespace.
    if (names.includes('..')) continue;
    for (; names.length > 0; names.pop()) {
      for (const file of files) {
        const bytes = Number(readOrEmpty(join(root, mount, ...names, file)));
        if (bytes > 0) lowest = Math.min(lowest, bytes);
      }
    }
  }
  return lowest;
}

/** Reads a file of the kernel that this system may not have. */
export function readOrEmpty(file: string): string {
  try {
    return readFileSync(file, 'utf8');
  } catch {
    return '';
  }
}
