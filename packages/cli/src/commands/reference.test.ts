import { expect, test } from 'vitest';
import { FENCING_TOKEN_VARIABLE } from './held-command.js';
import { wrap } from '../output/wrap.js';
import { ACCESS_FILES } from './access.js';
import { usageOf } from './help-command.js';
import type { CommandSpec } from './command.js';
import { commandTable } from './table.js';

/** Text of pages wraps there. */
const COLUMNS = 100;

const cell = (text: string): string => text.replace(/\|/g, '\\|');

function section(spec: CommandSpec): string {
  const lines = [`## \`${usageOf(spec)}\``, ''];
  const where = spec.only === 'shell' ? ' In the shell only.' : '';
  lines.push(wrap(`${spec.summary[0]?.toUpperCase()}${spec.summary.slice(1)}.${where}`, COLUMNS), '');
  if (spec.teaches !== undefined) lines.push(wrap(spec.teaches, COLUMNS), '');
  if (spec.options) {
    lines.push('| option | meaning |', '| --- | --- |');
    for (const { flags, summary } of spec.options) lines.push(`| \`${flags}\` | ${cell(summary)} |`);
    lines.push('');
  }
  if (spec.examples) lines.push('```text', ...spec.examples.map((example) => `zkl> ${example}`), '```', '');
  return lines.join('\n');
}

function page(): string {
  return `# The command line

Made from the table of commands in \`packages/cli/src/commands\`: change that, and run \`npm run
reference\`.

\`zkl\` alone opens a shell, and \`zkl <command>\` runs one command. Both know the same commands,
except those marked as of the shell. These options stand before or behind every command:

| option | environment | meaning |
| --- | --- | --- |
| \`--endpoints <list>\` | \`ZKL_ENDPOINTS\` | the servers, as host:port,host:port, as a connection string such as \`zkls://host:port/?caFile=ca.pem\`, or a name by which DNS tells them: zkl+srv://name; default: those of the nearest local cluster |
| \`--folder <path>\` | | the folder of the local cluster; default: the nearest \`.zkl\` |
${ACCESS_FILES.map(({ flag, variable, summary }) => `| \`${flag} <path>\` | \`${variable}\` | ${summary} |`).join('\n')}
| | \`ZKL_TOKEN\` | the token itself, where no token file is named |
| \`--server <id>\` | | talk to this server only |
| \`--timeout <ms>\` | | the deadline of each call; default 10000 |
| \`--json\` | | every answer is one JSON object a line, errors included; numbers of 64 bits are \`0x...\` |

Each line of a shell also takes \`--server\`, \`--timeout\` and \`--json\`, for itself. The cluster is
chosen when the shell is opened.

A flag counts before the connection string, and that before a variable. The string may name
\`caFile\`, \`certFile\`, \`keyFile\`, \`tokenFile\`, \`serverName\` and \`clearText\`. On a local cluster with
TLS, a command without a token or certificate is the caller \`ops\`.

## Exit codes

| code | meaning |
| --- | --- |
| 0 | done; also when Ctrl-C ends something that runs until then: a watch, a held lock or ephemeral znode, a followed log |
| 1 | failed, and a write was certainly not applied |
| 2 | wrong usage: the words, an option, a path, a server that does not exist. Nothing was applied |
| 3 | failed or interrupted, and a write may have been applied: read before you write again |
| 130 | interrupted by Ctrl-C or SIGTERM, and a write was certainly not applied |

\`lock\` and \`elect\` with a command end with the exit code of that command. It finds its fencing
token in \`${FENCING_TOKEN_VARIABLE}\` as a decimal number. Signals that ask \`zkl\` to end meanwhile
(Ctrl-C, \`kill\`, a closed terminal) go to the command, and \`zkl\` holds the lock until the command
has ended. If \`zkl\` itself is killed, the command is killed too.

\`watch\` with a command hands signals on in the same way, waits for the command, and ends with 0.
With \`--count\` it ends with the exit code of the last run.

A shell that reads a file or a pipe (\`zkl < commands.txt\`) runs all lines, also after one that
failed. It ends with 3 if any line did, else with 130, else with 1 for any other failure. A shell at
a terminal ends with 0.

## Files and pipes

Lines are UTF-8 or UTF-16, with or without a byte-order mark, and end with LF, CRLF or CR. A line in
an older code page is refused: save the file as UTF-8. When the output is no terminal, \`ls\` writes
names and nothing else. With \`--json\` a last object has their number and the zxid.

${commandTable.map(section).join('\n')}`;
}

test('the reference of the command line tells what the table of commands holds', async () => {
  await expect(page()).toMatchFileSnapshot('../../../../docs/reference/command-line.md');
});
