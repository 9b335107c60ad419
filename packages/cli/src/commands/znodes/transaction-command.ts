import { addAbortSignal } from 'node:stream';
import type { StepResult, TransactionResult } from '@zkl/client-sdk';
import { requireText, textLines } from '../../input/text-lines.ts';
import { escapeName, formatValue, jsonValue } from '../../output/format-value.ts';
import { EXIT_FAILED, UsageError } from '../../output/explain-error.ts';
import { jsonMetadata } from '../../output/result-metadata.ts';
import type { JsonObject } from '../../output/output.ts';
import { briefStat, countOf, jsonStat } from '../../output/stat.ts';
import type { Style } from '../../output/style.ts';
import { formatZxid } from '../../base/format-zxid.ts';
import { type CommandSpec, defineCommand } from '../../framework/command.ts';
import { answer, callOptions, type Context, timed } from '../../framework/context.ts';
import { keepUntilInterrupted, sessionTimeoutOption, useSession } from '../../framework/command-session.ts';
import { requireNoHeldLock } from './refuse-held-locks.ts';
import { attribution } from './register-commands.ts';
import { resolvePath } from '../../framework/arguments/znode-paths.ts';
import {
  readArguments,
  readLines,
  type TransactionLine,
  transactionUsage,
} from '../../framework/transaction/parse-transaction.ts';

/** Maximum number of lines read from standard input. No valid transaction is this long. */
const LINES_MAX = 10_000;

/** `txn`: applies several writes atomically. */
export const transactionCommand: CommandSpec = defineCommand({
  name: 'txn',
  args: '[statement...]',
  summary: 'apply several writes atomically, at one zxid',
  explanation:
    'A transaction starts with optional comparisons. If all of them are true, the steps that ' +
    'follow run; otherwise the steps after `else` run, and without `else` the transaction fails ' +
    'with BAD_VERSION. If a step fails (for example a check, or creating a znode that exists), ' +
    'no step takes effect. Separate statements with `;`, or quote each statement, or ' +
    '(outside the shell) pass them on standard input, one per line. The statements are: ' +
    `${transactionUsage.join(' | ')}.`,
  examples: [
    'txn create /a x ; create /a/b y',
    'txn compare version /a = 0 ; set /a z ; else ; get /a',
    'txn "check /a 1" "delete /a/b" "delete /a"',
  ],
  argTypes: ['statement'],
  isWrite: true,
  takesAnyWord: true,
  options: [sessionTimeoutOption],
  run: async (context, args, options) => {
    const lines =
      args.length > 0 ? readArguments(args, (path, use) => resolvePath(context, path, use)) : await readInput(context);
    const deletions = lines.flatMap(({ guardedDeletion }) => guardedDeletion ?? []);
    await requireNoHeldLock(context, deletions);
    const ephemeral = lines.some(({ isEphemeral }) => isEphemeral);
    const session = ephemeral ? await useSession(context, options) : undefined;
    const transaction = (session ?? (await context.connection.client())).transaction();
    for (const { tell } of lines) tell(transaction);
    const { result, elapsedMs } = await timed(() => transaction.run(callOptions(context)));
    const code = await show(context, lines, result, elapsedMs);
    if (code === undefined && session) await keepUntilInterrupted(context, session, 'keeping its ephemeral znodes');
    return code;
  },
});

async function readInput({ output, shell, signal }: Context): Promise<TransactionLine[]> {
  if (shell) throw new UsageError('the transaction has no statements', 'For example: txn create /a x ; set /b y');
  const { stdin } = process;
  if (stdin.isTTY)
    output.note(output.style.quiet('enter one statement per line, then press Ctrl-D to send the transaction'));
  const lines: string[] = [];
  for await (const line of textLines(addAbortSignal(signal, stdin))) {
    lines.push(requireText(line));
    if (lines.length > LINES_MAX)
      throw new UsageError(`the transaction has more than ${LINES_MAX} lines`, 'Split it into smaller transactions.');
  }
  return readLines(lines);
}

function stepsOf(lines: readonly TransactionLine[], branch: TransactionResult['branch']): TransactionLine[] {
  const middle = lines.findIndex(({ kind }) => kind === 'else');
  const end = middle < 0 ? lines.length : middle;
  return (branch === 'then' ? lines.slice(0, end) : lines.slice(end + 1)).filter(({ kind }) => kind === 'step');
}

/** @returns The exit code when the transaction failed. */
async function show(
  context: Context,
  statements: readonly TransactionLine[],
  result: TransactionResult,
  elapsedMs: number,
): Promise<number | undefined> {
  const { output } = context;
  const { branch, results } = result;
  const hasNoBranch = branch === 'else' && !statements.some(({ kind }) => kind === 'else');
  const committed = result.committed && !hasNoBranch;
  const facts = { ...attribution(result), elapsedMs };
  const object = { command: 'txn', branch, committed, results: results.map(jsonStep) };
  const steps = stepsOf(statements, branch);
  const hasBranches = statements.some(({ kind }) => kind !== 'step');
  const ofBranch = hasBranches ? ` of the branch \`${branch}\`` : '';
  const lines = (style: Style): string[] =>
    results.map(
      (step, index) => `  ${style.quiet(`${escapeName(steps[index]?.text ?? '')} ->`)} ${showStep(step, style)}`,
    );
  if (committed) {
    const headline = `${output.style.good('done')}: ${countOf(results.length, 'step')}${ofBranch}`;
    await answer(context, facts, object, () => [headline, ...lines(output.style)]);
    return undefined;
  }
  const failed = results.find((step) => step.kind === 'failed');
  const code = failed?.code ?? (hasNoBranch ? 'BAD_VERSION' : 'RUNTIME_INCONSISTENCY');
  const effect = `none: it was ordered at zxid ${formatZxid(result.zxid)}, and no step of it took effect`;
  const error = {
    code,
    message: hasNoBranch ? 'a comparison of the transaction was false' : 'a step of the transaction failed',
    outcome: 'rejected',
    path: failed?.path,
  };
  output.error({ ...object, error, ...jsonMetadata(facts) }, () => {
    const { style } = output;
    return [
      `${style.bad(code)}  ${hasNoBranch ? 'a comparison was false, and there is no `else`' : `a step${ofBranch} failed`}`,
      ...lines(style),
      `  ${style.quiet('effect')}  ${effect}`,
      ...(hasNoBranch
        ? [`  ${style.quiet('to do')}   To accept this outcome, end the transaction with \`else\`.`]
        : []),
    ].join('\n');
  });
  return EXIT_FAILED;
}

function showStep(step: StepResult, style: Style): string {
  switch (step.kind) {
    case 'created':
      return `${style.good(step.created ? 'created' : 'already exists')} ${escapeName(step.path)}`;
    case 'set':
      return `${style.good('set')} to version ${step.stat.version}`;
    case 'deleted':
      return `${style.good('deleted')} ${countOf(step.deleted, 'znode')}`;
    case 'got':
      return `${style.value(formatValue(step.data))} ${briefStat(step.stat)}`;
    case 'existed':
      return step.stat ? `exists, version ${step.stat.version}` : 'does not exist';
    case 'ok':
      return 'ok';
    case 'failed':
      return step.code === 'RUNTIME_INCONSISTENCY' ? style.quiet('not applied') : style.bad(step.code);
  }
}

function jsonStep(step: StepResult): JsonObject {
  const { kind } = step;
  switch (kind) {
    case 'created':
      return { kind, path: step.path, created: step.created, stat: jsonStat(step.stat) };
    case 'set':
      return { kind, stat: jsonStat(step.stat) };
    case 'deleted':
      return { kind, deleted: step.deleted };
    case 'got':
      return { kind, ...jsonValue(step.data), stat: jsonStat(step.stat) };
    case 'existed':
      return { kind, stat: step.stat ? jsonStat(step.stat) : null };
    case 'ok':
      return { kind };
    case 'failed':
      return { kind, code: step.code, path: step.path };
  }
}
