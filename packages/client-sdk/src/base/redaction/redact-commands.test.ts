import { exec, execFile, execFileSync, execSync } from 'node:child_process';
import { inspect, promisify } from 'node:util';
import { describe, expect, it, vi } from 'vitest';
import { errorText, loggableError, redactText, stackOf } from './error-text.ts';
import { programOf } from './redact-commands.ts';

const SCRIPT = 'echo refused >&2\n\nfalse -pKEY';
const shown = (error: unknown): string => errorText(error) + inspect(loggableError(error), { depth: 9 });

describe.skipIf(process.platform === 'win32')('a real command', () => {
  it.each<[string, () => unknown, string]>([
    ['exec', () => promisify(exec)(`\n  PGPASSWORD=KEY ${SCRIPT}\n`), 'Command failed: echo …\nrefused'],
    ['execFile', () => promisify(execFile)('sh', ['-c', SCRIPT]), 'sh …\nrefused'],
    ['execSync', () => execSync(SCRIPT, { stdio: 'pipe' }), 'echo …\nrefused'],
    ['execFileSync without output', () => execFileSync('sh', ['-c', SCRIPT], { stdio: 'ignore' }), 'sh …'],
    ['exec without options', () => promisify(exec)('false KEY'), 'false …'],
    ['a missing program', () => promisify(execFile)('no-such', ['KEY']), 'spawn no-such ENOENT'],
    ['a command line as program', () => execFileSync('A=KEY dump\n-pKEY'), 'spawnSync dump … ENOENT'],
    ['a null byte', () => execFileSync('false', ['KEY\0']), 'null bytes'],
    ['a syntax error', () => promisify(exec)('false -pKEY (', { shell: 'bash' }), 'syntax error'],
  ])('shows no argument, however its error is wrapped: %s', async (_, run, expected) => {
    const error = (await Promise.resolve()
      .then(run)
      .catch((thrown: unknown) => thrown)) as Error;
    const message = `The backup failed: ${error.message}`;
    const withCause = new Error(message, { cause: error });
    const others = [new Error(message), new AggregateError([error]), { error }, error.stack];
    for (const each of [error, withCause, ...others]) expect(shown(each)).not.toContain('KEY');
    expect(errorText(error)).toContain(expected);
    expect(redactText(errorText(error))).toContain(expected);
    expect(stackOf(withCause)).toContain(expected);
    expect(stackOf(new Error(message))).toContain('redact-commands.test.ts');
    expect(inspect(error)).toContain('KEY');
  });

  it('shows no argument if only its error tells it from a sentence', async () => {
    const error = (await Promise.resolve()
      .then(() => execSync('false KEY'))
      .catch((thrown: unknown) => thrown)) as Error;
    expect(error.message).toBe('Command failed: false KEY');
    const wrapped = [
      new Error(error.message, { cause: error }),
      new Error(`The backup failed: ${error.message}`),
      new AggregateError([error], error.message),
      structuredClone(error),
    ];
    for (const each of [error, error.message, ...wrapped]) expect(shown(each)).not.toContain('KEY');
  });
});

it.each([
  'Command failed with exit code 1',
  'Command failed with ENOENT',
  'Command timed out after 10 milliseconds',
  'Command was killed with SIGTERM (Termination)',
  'Command was canceled',
  "Command's stdout was larger than 5 characters",
])('an error of execa keeps its output: %s', (prefix) => {
  const escapedCommand = "dump '-p KEY'";
  const error = Object.assign(new Error(`${prefix}: ${escapedCommand}\n\nrefused`), { escapedCommand });
  expect(errorText(error)).toBe(`${prefix}: dump …\n\nrefused`);
  expect(shown(error)).not.toContain('KEY');
});

it("an error's output is read once, however often it repeats the command", () => {
  const output = 'Command failed: dump KEY\n'.repeat(100);
  const toString = vi.fn<() => string>(() => output);
  const error = Object.assign(new Error(`Command failed: dump KEY\n${output}`), { stderr: { toString } });
  expect(redactText(error.message, error)).toBe('Command failed: dump …\n'.repeat(101));
  expect(toString).toHaveBeenCalledOnce();
});

it.each([
  ['./dump.sh', './dump.sh'],
  ['~/node_modules/@acme/dump KEY', '~/node_modules/@acme/dump …'],
  ['user:KEY@host', '…'],
  ['C:\\bin\\dump.exe /p:KEY', 'C:\\bin\\dump.exe …'],
  [`A='a KEY b' B="a KEY b" dump`, 'dump …'],
  ['A=a\\ KEY dump', '…'],
  ['A=$(echo KEY ) dump', '…'],
  ['A="a\\" KEY b" dump', '…'],
  ['A=KEY', '…'],
])('the program of %s is %s', (command, expected) => {
  expect(programOf(command)).toBe(expected);
});

it.each([
  'Command failed with error 13 (Unauthorized): not allowed',
  'Cannot spawn a worker: open ENOENT',
  'PutObjectCommand failed: Access Denied',
  'Command failed with exit code 1: pg_dump: error: connection refused',
  'Command failed: fatal: not a git repository',
])('another message stays: %s', (text) => expect(redactText(text)).toBe(text));

it.each(['order 17 is already shipped', 'no such user "ann" - try again'])('its own phrase stays: %s', (text) => {
  const error = new Error(`Command failed: ${text}`);
  expect([errorText(error), stackOf(error)]).toEqual([error.message, error.stack]);
});

it.each(['Command failed: Error: ', 'escaped\\n', '\x1b[31m'])('a command is found after %j', (before) => {
  expect(redactText(`${before}Command failed: dump KEY`)).toBe(`${before}Command failed: dump …`);
});
