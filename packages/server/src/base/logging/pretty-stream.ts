import pino from 'pino';
import { escapeControls } from '../escape-controls.ts';

/** The shape of the lines that the process logger writes. */
export interface LogLine {
  readonly level: number;
  readonly time: string;
  readonly event?: string;
  readonly msg?: string;
  readonly error?: { readonly message?: string; readonly stack?: string };
  readonly [field: string]: unknown;
}

const COLOURS: Readonly<Record<string, string>> = { fatal: '35', error: '31', warn: '33', info: '32', debug: '34' };

/**
 * A pino destination that turns JSON lines into human-readable ones, such as `12:00:00.000 info
 * listening 127.0.0.1:7001 serverId=1`. Uses colours on a terminal unless NO_COLOR is set.
 *
 * @param replace - Returns the text to write instead of a line, or undefined to keep the line.
 */
export function prettyStream(
  write: (line: string) => void,
  terminal: boolean,
  replace: (line: LogLine) => string | undefined,
): { write(line: string): void } {
  const colours = terminal && process.env['NO_COLOR'] === undefined;
  return {
    write(line) {
      const parsed = JSON.parse(line) as LogLine;
      const output = replace(parsed) ?? prettyLine(parsed, colours);
      if (output !== '') write(output);
    },
  };
}

/**
 * Formats one JSON log line for humans. Only a stack trace takes further lines, and they are all
 * indented.
 */
export function prettyLine({ level, time, event, msg, error, ...fields }: LogLine, colours: boolean): string {
  const facts = Object.entries(fields).map(([name, value]) => `${name}=${text(value)}`);
  const name = pino.levels.labels[level] ?? String(level);
  const colour = colours ? COLOURS[name] : undefined;
  const label = name.padEnd(5);
  const words = [
    time.slice(11, 23),
    colour === undefined ? label : `\u001b[${colour}m${label}\u001b[0m`,
    ...[event ?? '', msg ?? '', ...facts, error?.message ?? ''].map(escapeControls),
  ];
  const stack =
    error?.stack
      ?.split('\n')
      .map((part) => `\n  ${escapeControls(part)}`)
      .join('') ?? '';
  return `${words.filter((word) => word !== '').join(' ')}${stack}\n`;
}

function text(value: unknown): string {
  return typeof value === 'string' && /^[^\s"=]+$/.test(value) ? value : JSON.stringify(value);
}
