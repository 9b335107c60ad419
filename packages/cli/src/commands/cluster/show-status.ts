import { setTimeout as delay } from 'node:timers/promises';
import type { Client } from '@zkl/client-sdk';
import { joinSignals } from '@zkl/client-sdk/internal/signals';
import { notCheckedOf, observationsOf, PROBLEMS, findProblems, serverNotesOf } from '@zkl/console/internal/problems';
import { CatchUpWait } from '../../status/catch-up-wait.ts';
import { readStatus } from '../../status/read-status.ts';
import type { Context } from '../../framework/context.ts';
import { spellCommand, spellForScripts } from '../../framework/hints/format-suggested-command.ts';
import { CommandError, EXIT_FAILED, EXIT_OK, UsageError } from '../../output/explain-error.ts';
import { formatProblems, formatVerdict } from '../../output/problem-list.ts';
import { formatSpan } from '../../output/session-tables.ts';
import { showRows } from './connect-command.ts';

/** How long the leader may scan a large tree before it responds with its previous result. */
const SCAN_WAIT_MS = 1_000;
const CHECK_SCAN_WAIT_MS = 10_000;
const POLL_MS = 250;
/** Long enough for a server to restart and to fetch a large snapshot. */
const WAIT_TIMEOUT_MS = 300_000;
/** A longer wait says what it is for. */
const QUIET_WAIT_MS = 3_000;

/** The flags of `zkl status`. */
export interface StatusFlags {
  readonly check?: boolean;
  readonly wait?: boolean;
  /** Lists of names, each separated by commas. */
  readonly ignore?: readonly string[];
}

function problemNames(lists: readonly string[]): readonly string[] {
  const names = lists.flatMap((list) => list.split(',')).map((name) => name.trim());
  const unknown = names.find((name) => !Object.hasOwn(PROBLEMS, name));
  if (unknown === undefined) return names;
  throw new UsageError(
    `\`status\` has no problem named ${JSON.stringify(unknown)}`,
    `The names are ${Object.keys(PROBLEMS).join(', ')}.`,
  );
}

/** Runs `zkl status`, and resolves with its exit code. */
export async function showStatus(context: Context, flags: StatusFlags): Promise<number> {
  const { check: isCheck = false, wait: isWait = false } = flags;
  const ignore = problemNames(flags.ignore ?? []);
  const { connection, output, signal, shell } = context;
  // A closed standard output ends the process with this code. The result of `main` replaces it.
  if (isCheck && shell === undefined) process.exitCode ??= EXIT_FAILED;
  if (isWait) await waitUntilCaughtUp(context);
  const hasDefaultEndpoints = connection.settings.endpoints === undefined;
  const { rows, facts, failure } = await readStatus(await connection.client(), {
    signal,
    timeoutMs: isWait ? undefined : context.timeoutMs,
    scanWaitMs: isCheck ? CHECK_SCAN_WAIT_MS : output.json ? undefined : SCAN_WAIT_MS,
    asksAgain: isCheck ? 'all' : output.json ? undefined : 'serving',
    hasDefaultEndpoints,
  });
  const isLocal = hasDefaultEndpoints && (await connection.isLocal());
  const isForScripts = isCheck && (output.json || !output.isTerminal);
  const spell = isForScripts ? spellForScripts : spellCommand;
  const found = findProblems({ ...facts, isLocal }, (command) => spell(context, command));
  const problems = found.filter(({ name }) => !ignore.includes(name));
  // Scripts count and search the lines of the summary, and a problem also names servers and roles.
  const isAside = !isCheck && !output.isTerminal;
  showRows(output, 'status', rows, isAside ? [] : problems);
  if (isAside && problems.length > 0) output.note(formatProblems(problems, output.style).join('\n'));
  const serverNotes = isCheck ? [] : serverNotesOf(facts, formatSpan);
  if (serverNotes.length > 0) output.note(['', ...serverNotes].join('\n'));
  const notChecked = notCheckedOf(facts);
  const hasFailed = problems.length > 0 || notChecked.some(({ failed }) => failed);
  if (isCheck) {
    const ignored = [...new Set(found.map(({ name }) => name).filter((name) => ignore.includes(name)))];
    const lists = {
      problems: problems.map((each) => ({ ...each })),
      notChecked: notChecked.map((each) => ({ ...each })),
    };
    const notes = observationsOf(facts, formatSpan);
    // A healthy cluster can have them too, and cron mails whatever a passing check prints there.
    if (notes.length > 0) output[hasFailed ? 'note' : 'noteOnTerminal'](['', ...notes].join('\n'));
    output.answer({ command: 'status', ...lists, ignored, ...(notes.length > 0 && { notes }) }, () =>
      formatVerdict(problems, ignored, notChecked, output.style),
    );
  }
  if (isForScripts && !output.json) {
    const complete = findProblems({ ...facts, isLocal }, (command) => spellCommand(context, command));
    const changed = complete.filter((each, at) => problems.includes(found[at]!) && each.remedy !== found[at]!.remedy);
    const lines = changed.map(({ name, remedy }) => `${name}, with commands to paste: ${remedy}`);
    for (const line of new Set(lines)) output.note(line);
  }
  if (failure) throw failure;
  return isCheck && hasFailed ? EXIT_FAILED : EXIT_OK;
}

async function waitUntilCaughtUp(context: Context): Promise<void> {
  const { connection, output, signal: interrupt } = context;
  const timeoutMs = context.timeoutMs ?? connection.settings.givenTimeoutMs ?? WAIT_TIMEOUT_MS;
  const hasDefaultEndpoints = connection.settings.endpoints === undefined;
  using limit = joinSignals([interrupt], timeoutMs);
  const { signal } = limit;
  const wait = new CatchUpWait();
  let awaited = 'all servers to respond';
  const notice = setTimeout(() => output.noteOnTerminal(`waiting for ${awaited}`), QUIET_WAIT_MS);
  // Without endpoints, there is no client until a server of the local cluster or the default runs.
  const connect = (): Promise<Client | undefined> =>
    connection.client().catch((error: unknown) => {
      if (!hasDefaultEndpoints || !(error instanceof CommandError || error instanceof UsageError)) throw error;
      awaited = `a server: ${error.message}`;
      return undefined;
    });
  try {
    for (; ; await delay(POLL_MS, undefined, { signal })) {
      const startedMs = performance.now();
      const client = await connect();
      if (client === undefined) continue;
      const look = await readStatus(client, { signal, hasDefaultEndpoints });
      signal.throwIfAborted();
      const next = wait.onLook(look, startedMs, performance.now());
      if (next === undefined) return;
      awaited = next;
    }
  } catch (error) {
    if (!signal.aborted || interrupt.aborted) throw error;
    throw new CommandError(
      'DEADLINE_EXCEEDED',
      `after ${timeoutMs} ms, still waiting for ${awaited}`,
      'Do not stop another server. `zkl status` shows what is wrong, and --timeout allows more time.',
    );
  } finally {
    clearTimeout(notice);
  }
}
