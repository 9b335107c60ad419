import type { Logger } from '@zkl/server';

type Line = Readonly<Record<string, unknown>>;

/** A logger for servers that keeps their lines. */
export function keptLog(): { logger: Logger; lines: Line[]; events: (name: string) => Line[] } {
  const lines: Line[] = [];
  const keep = (fields: Line, message?: string): void => void lines.push({ ...fields, message });
  const logger: Logger = { debug: keep, info: keep, warn: keep, error: keep, fatal: keep, child: () => logger };
  return { logger, lines, events: (name) => lines.filter(({ event }) => event === name) };
}
