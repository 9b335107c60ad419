/**
 * Removes the first `count` items. Each `shift` copies a long array, so a loop of them blocks the
 * server for seconds after a stalled disk. One item is the usual case, and `splice` would allocate.
 */
export function dropFirst(items: unknown[], count: number): void {
  if (count === 1) items.shift();
  else if (count > 1) items.splice(0, count);
}
