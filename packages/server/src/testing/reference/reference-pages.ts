/**
 * Generates the reference pages for options, errors and metrics from the code, so that the docs
 * cannot drift from it. A test fails when a committed page differs from the generated text, and
 * `npm run reference` updates the pages.
 */

import { Code } from '@connectrpc/connect';
import { ERROR_CODE_NAMES, ERROR_CODES } from '@zkl/state-machine';
import { CONNECT_CODES } from '../../api/rpc/connect-error.ts';
import { describeOptions, variableOf } from '../../options/describe-options.ts';
import { markdownTable } from './markdown-table.ts';

/** Generates docs/reference/options.md from the options schema. */
export function optionsPage(): string {
  const rows = describeOptions().map(({ key, fallback, allowed, doc }) => [
    `\`${key}\``,
    `\`${variableOf(key)}\``,
    fallback,
    allowed.replace(/^an integer, /, ''),
    doc,
  ]);
  return [
    '# Server options',
    '',
    'Generated from `packages/server/src/options/define-options.ts`. To change this page, edit that file',
    'and run `npm run reference`.',
    '',
    "An option's flag is its key in kebab case: `limits.valueBytesMax` is `--limits-value-bytes-max`. In",
    'a file and in `createServer`, a dotted key is nested: `limits: { valueBytesMax: 1048576 }`. A range',
    'without a unit means an integer.',
    '',
    'A flag overrides an environment variable, which overrides the file, even if one uses `dataDir` and',
    'the other its alias `dataFolder`. In flags or in a file, different values for the two are an error.',
    '`ZKL_DATA_DIR` overrides `ZKL_DATA_FOLDER`. `ZKL_POLICY_FILE` is short for `ZKL_AUTH_POLICY_FILE`,',
    'and is an error if that variable or the file names another policy.',
    '',
    'A server reads its options at startup, so a change needs a restart. It reloads only the contents of',
    'its policy, certificate and peer secret files.',
    '',
    'Booleans are read in any letter case. A path in a variable that ends in ` # comment` is refused,',
    'because `docker run --env-file` passes such a comment on. It is accepted if a file, or a directory',
    'with data, already has that name.',
    '',
    ...markdownTable(['key', 'environment', 'default', 'allowed', 'what it does'], rows),
    '',
  ].join('\n');
}

/** Generates docs/reference/errors.md from the table of error codes. */
export function errorsPage(): string {
  const reserved = ERROR_CODE_NAMES.filter((name) => ERROR_CODES[name].reserved);
  const rows = ERROR_CODE_NAMES.filter((name) => !reserved.includes(name)).map((name) => {
    const { number, outcome, retryable, hint } = ERROR_CODES[name];
    const numberCell = String(number);
    return [
      `\`${name}\``,
      numberCell === '0' ? '' : numberCell,
      connectName(CONNECT_CODES[name]),
      outcome,
      retryable ? 'yes' : 'no',
      hint,
    ];
  });
  return [
    '# Errors',
    '',
    'Generated from `packages/wire/src/error-codes.ts`: edit that file, then run `npm run reference`.',
    '',
    'Every failed request carries a `zkl.v1.ErrorDetail` in addition to its Connect or gRPC code. Match',
    "on its `code`, which is stable, and never on the text of the message. `number` is ZooKeeper's number",
    'for the same error, if it has one. Over gRPC, the trailers `zkl-error-code` and',
    '`zkl-error-retryable` repeat `code` and `retryable` as text.',
    '',
    '- `outcome` reports whether a write took effect. `rejected`: it did not and never will. `unknown`:',
    '  it may have been applied, or may still be. The table lists the usual outcome; the value',
    "  in the error's detail takes precedence. For reads it is always `rejected`.",
    '- `retryable` is true if the same request may succeed later and is safe to resend unchanged. A',
    '  write with an `unknown` outcome is retryable only if it has a `write_id`.',
    '',
    'The SDK adds some codes of its own: see [the client](client.md#errors). It also aborts the signal of',
    'a [cancelled job](schedules.md#cancelled-runs) or lock with `CANCELLED`, with outcome `rejected`.',
    '',
    ...markdownTable(['code', 'number', 'Connect code', 'outcome', 'retryable', 'what to do'], rows),
    '',
    'These codes are reserved. No server sends them, so applications need not handle them:',
    '',
    ...reserved.map((name) => `- \`${name}\``),
    '',
    '## Startup failures and fatal errors',
    '',
    '`createServer` rejects with a `ServerError`, and `server.failed` resolves with one. Its `code` is a',
    'reason from the table of [exit codes](../operating/troubleshoot.md#exit-codes).',
    '',
  ].join('\n');
}

function connectName(code: Code): string {
  return (Code[code] ?? '').replace(/(?<!^)[A-Z]/g, (letter) => `_${letter}`).toLowerCase();
}
