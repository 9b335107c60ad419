import { readFileSync } from 'node:fs';

/**
 * A process ends only with its last lookup, and glibc waits 10 s and more for a silent name server.
 * A server asks again by itself, so it need not wait that long. Whoever has chosen these times
 * keeps them. To be called before the first lookup.
 */
export function tuneResolver(): void {
  if (/^options\b.*\b(?:timeout|attempts):/m.test(resolverFile())) return;
  // Of two values the later one counts.
  process.env['RES_OPTIONS'] = `timeout:1 attempts:2 ${process.env['RES_OPTIONS'] ?? ''}`;
}

function resolverFile(): string {
  try {
    return readFileSync('/etc/resolv.conf', 'utf8');
  } catch {
    return '';
  }
}
