/**
 * `node:child_process` and execa quote a failed command with its arguments, which can be
 * credentials. The command's error output follows it, and both can have several lines. Only the
 * error's properties show where the command ends, so without them the output is removed too.
 */
import { ifPermitted } from '../runtime/try-node-api.ts';

const NODE_PREFIX = 'Command failed: ';
/** The phrases that precede a command or an argument. */
const PHRASES = [
  NODE_PREFIX,
  /Command failed with (?:exit code |E[A-Z\d])[^:\n]{1,120}: /.source,
  /Command (?:timed out after|was (?:killed|terminated|(?:gracefully )?canceled))[^:\n]{0,120}: /.source,
  /Command's [^:\n]{1,20} was larger than [^:\n]{1,120}: /.source,
  /must be a string without null bytes\. Received /.source,
];
/**
 * Applications use these phrases too. No command follows a name such as `PutObjectCommand`, and a
 * text that begins like `fatal: ` is a program's output.
 */
const PREFIX = new RegExp(`(?<![A-Za-z]{2})(?:${PHRASES.join('|')})(?![\\w./-]+: )`, 'g');
/**
 * The name of a program that did not start, which by mistake can be a command line. The search ends
 * at the next such message, which keeps the time linear.
 */
const NOT_SPAWNED = /(?<=(?:^|: )spawn(?:Sync)? )(?:(?!(?:^|: )spawn).)+?(?= E(?:NOENT|ACCES|NOTDIR|NAMETOOLONG)\b)/gms;
/** bash repeats a line that has a syntax error. */
const REPEATED_LINE = /(?<=: -c: line \d{1,6}: )`.*/g;
/** Captures the program, after variable assignments that are simple enough to find their end. */
const PROGRAM = /^(?:\w+=(?:[^\s'"\\`(){}<>]|'[^']*'|"[^"\\`({]*")*\s+)*((?:[A-Z]:)?[\p{L}\w./\\@~+-]+)(?:\s|$)/u;
const ALREADY_REDACTED = /^(?:\S+ )?…(?=\n|$)/;
const FRAMES = /\n {4}at .*(?::\d+:\d+\)?|\((?:<anonymous>|index \d+)\))$/gm;
/** A line break, an assignment, a pipe, or an option in the style of POSIX or Windows. */
const COMMAND_SYNTAX = /[\n=|]|\\n|[\s'"](?:--?\w|\/\w+:\S)/;
/** Causes can form a cycle. */
const CAUSES_MAX = 8;

/** Reduces a command line to its program. `…` stands for whatever was removed. */
export function programOf(commandLine: string): string {
  const command = commandLine.trim();
  const program = PROGRAM.exec(command)?.[1];
  if (program === undefined) return '…';
  return program === command ? program : `${program} …`;
}

/** Reduces each failed command to its program, in the message or stack of `error`. */
export function redactCommands(text: string, error?: unknown): string {
  const own = ifPermitted(() => ownMessageOf(error));
  let known: readonly string[] | undefined;
  let result = '';
  let position = 0;
  for (const { 0: prefix, index } of text.matchAll(PREFIX)) {
    if (index < position || (own !== undefined && text.startsWith(own, index))) continue;
    const start = index + prefix.length;
    const rest = text.slice(start);
    known ??= commandsOf(error);
    const command = known.find((each) => rest.startsWith(`${each}\n`)) ?? ALREADY_REDACTED.exec(rest)?.[0];
    result += text.slice(position, start) + programOf(command ?? rest);
    if (command === undefined) result += rest.match(FRAMES)?.join('') ?? '';
    position = start + (command ?? rest).length;
  }
  return (result + text.slice(position)).replace(NOT_SPAWNED, programOf).replace(REPEATED_LINE, '…');
}

/** One plain line, such as `Command failed: the order is closed`, that no child process caused. */
function ownMessageOf(error: unknown): string | undefined {
  const { message } = Object(error) as Readonly<Record<string, unknown>>;
  if (typeof message !== 'string' || !message.startsWith(NODE_PREFIX)) return undefined;
  return COMMAND_SYNTAX.test(message) || mayBeFromProcess(error) ? undefined : message;
}

function mayBeFromProcess(error: unknown, depth = 0): boolean {
  if (Object(error) !== error) return false;
  const fields = error as Readonly<Record<string, unknown>>;
  if (depth > CAUSES_MAX || ['cmd', 'stderr', 'errors'].some((name) => name in fields)) return true;
  return String(fields['stack']).includes('node:child_process') || mayBeFromProcess(fields['cause'], depth + 1);
}

/** Includes the commands of the causes, because an error often repeats the message of its cause. */
function commandsOf(error: unknown, depth = 0): readonly string[] {
  if (Object(error) !== error || depth > CAUSES_MAX) return [];
  const commands = ifPermitted(() => {
    const { cmd, escapedCommand, command, message, stderr, cause } = error as Readonly<Record<string, unknown>>;
    return [cmd, escapedCommand, command, commandBefore(stderr, message), ...commandsOf(cause, depth + 1)];
  });
  return (commands ?? []).filter((each): each is string => typeof each === 'string' && each !== '');
}

/** The errors of `execSync` and `execFileSync` have no property with the command. */
function commandBefore(stderr: unknown, message: unknown): string | undefined {
  const output = `\n${String(stderr)}`;
  if (typeof message !== 'string' || !message.startsWith(NODE_PREFIX) || !message.endsWith(output)) return undefined;
  return message.slice(NODE_PREFIX.length, -output.length);
}
