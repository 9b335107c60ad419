import { expect, test } from 'vitest';
import { FENCING_TOKEN_VARIABLE } from '../../packages/cli/src/commands/locks/held-command.js';
import { COMPLETION_TIMEOUT_MS, NAMES_MAX } from '../../packages/cli/src/completion/candidate.js';
import { wrap } from '../../packages/cli/src/output/wrap.js';
import { ACCESS_FILES } from '../../packages/cli/src/framework/access.js';
import { usageOf } from '../../packages/cli/src/framework/help-command.js';
import type { CommandSpec } from '../../packages/cli/src/framework/command.js';
import { commandTable } from '../../packages/cli/src/commands/table.js';

/** Text of pages wraps there. */
const COLUMNS = 100;

const cell = (text: string): string => text.replace(/\|/g, '\\|');

type Option = NonNullable<CommandSpec['options']>[number];

/** The first command that has this option with this meaning. Only its section explains it. */
const homeOf = ({ flags, summary }: Option): CommandSpec =>
  commandTable.find(({ options }) => options?.some((other) => other.flags === flags && other.summary === summary))!;

function linkTo(spec: CommandSpec): string {
  const anchor = usageOf(spec)
    .replaceAll(/[^\w -]/g, '')
    .replaceAll(' ', '-');
  return `[\`${spec.name}\`](#${anchor})`;
}

function optionLines(spec: CommandSpec): string[] {
  const { options = [] } = spec;
  const own = options.filter((option) => homeOf(option) === spec);
  const rows = own.map(({ flags, summary }) => `| \`${cell(flags)}\` | ${cell(summary)} |`);
  const lines = rows.length === 0 ? [] : ['| option | meaning |', '| --- | --- |', ...rows, ''];
  for (const home of new Set(options.map(homeOf))) {
    if (home === spec) continue;
    const shared = options.filter((option) => homeOf(option) === home).map(({ flags }) => `\`${flags}\``);
    lines.push(wrap(`As in ${linkTo(home)}: ${shared.join(', ')}.`, COLUMNS), '');
  }
  return lines;
}

function section(spec: CommandSpec): string {
  const lines = [`## \`${usageOf(spec)}\``, ''];
  const where = spec.only === 'shell' ? ' In the shell only.' : '';
  lines.push(wrap(`${spec.summary[0]?.toUpperCase()}${spec.summary.slice(1)}.${where}`, COLUMNS), '');
  if (spec.teaches !== undefined) lines.push(wrap(spec.teaches, COLUMNS), '');
  lines.push(...optionLines(spec));
  // An example without arguments only repeats the heading.
  if (spec.examples?.some((example) => example !== spec.name))
    lines.push('```text', ...spec.examples.map((example) => `zkl> ${example}`), '```', '');
  return lines.join('\n');
}

function page(): string {
  return `# The command line

This page is generated from the command table in \`packages/cli/src/commands\`. To change it, edit the
table and run \`npm run reference\`.

\`zkl\` without arguments opens a shell, and \`zkl <command>\` runs one command. Both accept the same
commands, except those marked as shell only. These options can come before or after any command:

| option | environment | meaning |
| --- | --- | --- |
| \`--endpoints <list>\` | \`ZKL_ENDPOINTS\` | the servers, as host:port,host:port, as a connection string such as \`zkls://host:port/?caFile=ca.pem\`, or as a DNS SRV name: zkl+srv://name; default: those of the nearest local cluster, or else 127.0.0.1:7001 |
| \`--data-dir <path>\` | | directory of the local cluster, which holds the data and logs of all its servers; default: the nearest \`.zkl\`. \`--folder\` is an alias. \`ZKL_DATA_DIR\` applies only to \`zkl-server\` |
${ACCESS_FILES.map(({ flag, variable, summary }) => `| \`${flag} <path>\` | \`${variable}\` | ${summary} |`).join('\n')}
| | \`ZKL_TOKEN\` | the bearer token itself, used if no token file is given |
| \`--server <id>\` | | send requests to this server only |
| \`--timeout <ms>\` | | timeout of each request; default 10000 |
| \`--json\` | | print each result or error as one line of JSON; 64-bit numbers are \`0x...\` strings |

In a shell, \`--server\`, \`--timeout\` and \`--json\` can also be given for a single command. The cluster
is selected when the shell starts.

A flag overrides the connection string, which overrides an environment variable. The connection
string is [that of the SDK](client.md), with all its options. With a chroot, as in
\`zkl://host:7001/shop\`, every znode path is relative to it; \`backup\` and \`console\` still cover the
whole tree. On a local cluster with TLS, a command without a token or certificate authenticates as
\`ops\`.

## Quoting

zkl's shell splits a line into words as a POSIX shell does, but expands no variables or wildcards.
It removes the quotes, also within a word, so put JSON in single quotes.

| you type | the word is | rule |
| --- | --- | --- |
| \`'{"a": 1}'\` | \`{"a": 1}\` | single quotes keep everything between them |
| \`"it's \\"on\\""\` | \`it's "on"\` | in double quotes, the escapes are \`\\"\`, \`\\\\\`, \`\\n\` and \`\\t\` |
| \`two\\ words\` | \`two words\` | outside quotes, a backslash keeps the next character |
| \`{"a":1}\` | \`{a:1}\` | the quotes are removed. If the word starts with \`{\` or \`[\`, a note says so |
| \`""\` | empty | |
| \`#text\` | none | a word that starts with \`#\` starts a comment |

## Relative paths

In the shell, \`cd\` sets a working directory. Every znode path may then be relative, also in \`txn\`,
and a command whose path is optional uses the working directory. Outside the shell, paths are
absolute.

\`\`\`text
zkl> cd /app
zkl /app> get config
zkl /app> create queue/ job -s
zkl /app> ls ../locks
\`\`\`

These rules keep a mistake in a script from changing the wrong znode:

- An empty path and a doubled slash are errors. So is a trailing slash in a command that writes or
  runs a program, unless it is typed in an interactive shell. \`zkl rm -r /app/$NAME\` therefore fails
  if the variable is empty. With \`create -s\`, a trailing slash is part of the prefix.
- \`rm\` and \`delete\` refuse the root, and a path that ends in \`.\` or \`..\`.
- After a failed \`cd\` in a file or pipe, relative paths are errors until a \`cd\` succeeds.

## Shell completion

Tab completes commands, options and their values, local files, server ids and znode paths. zkl's own
shell needs no setup. For the others, \`zkl\` must be on the \`PATH\`:

| shell | file | line to add |
| --- | --- | --- |
| bash 3.2 or later | \`~/.bashrc\`; on macOS \`~/.bash_profile\` | \`eval "$(zkl completion bash)"\` |
| zsh | \`~/.zshrc\`, after \`autoload -U compinit && compinit\` | \`eval "$(zkl completion zsh)"\` |
| fish | \`~/.config/fish/config.fish\` | \`zkl completion fish \\| source\` |

To avoid running \`zkl\` whenever a shell starts, save the script instead: as \`_zkl\` in a directory of
zsh's \`fpath\`, as \`~/.config/fish/completions/zkl.fish\`, or as any file that bash sources. It stays
valid after an upgrade.

Znode paths come from the cluster that the command would use: that of the options on the line (in
fish, those before the cursor), of the exported \`ZKL_\` variables, or the nearest local cluster.
Names are inserted with quoting, and those with control characters are not offered.

Completion only reads. If the cluster denies access or does not respond within ${COMPLETION_TIMEOUT_MS} ms, it offers no
paths and prints no error. Of many children it offers about ${NAMES_MAX}: type more of the name.

## Exit codes

| code | meaning |
| --- | --- |
| 0 | success; also when Ctrl-C stops a command that runs until interrupted: a watch, a schedule, a held lock or ephemeral znode, a followed log |
| 1 | failed; no write was applied, except by a job (see below). Also if \`schedules --check\` found a problem |
| 2 | usage error: an invalid argument, option or path, or an unknown server; nothing was applied |
| 3 | failed or interrupted, and a write may have been applied: read before you write again |
| 4 | \`apply --check\` or \`import --check\` found differences |
| 130 | interrupted by Ctrl-C or SIGTERM; no write was applied, except by a job |

When \`lock\` or \`elect\` runs a command, it exits with that command's exit code. The command receives
its fencing token in \`${FENCING_TOKEN_VARIABLE}\` as a decimal number. A job can exit with any code, so the
table above does not say whether it ran or what it wrote. These errors of \`zkl\` do:

| error | exit code | meaning |
| --- | --- | --- |
| \`LOCK_TAKEN\` | 1, or that of \`-E\` | the lock was still taken after \`--wait\`. The job did not run |
| \`COMMAND_NOT_STARTED\` | 1 | the command was not found or is not executable. The job did not run |
| \`HOLD_LOST\` | 1 | the lock was lost, for the cause in the message. The job was killed, and may have done part of its work. \`elect\` rejoins the election instead |

This crontab line skips a run while another one holds the lock. With \`-E\`, \`--quiet\` also omits
\`LOCK_TAKEN\`, so \`zkl\` prints something only if it fails, for example without a quorum. To tell a
skipped run from a successful one, choose a code that the job does not use, such as \`-E 75\`.

\`\`\`text
0 * * * * zkl lock /locks/report --endpoints zkl1:7001,zkl2:7001,zkl3:7001 --wait 0 -E 0 --quiet -- /opt/report.sh
\`\`\`

The lock prevents overlapping runs. It does not prevent a second run: a machine that starts after
the first job has finished finds the lock free.

When \`watch\` runs a command and is interrupted, it waits for the job and exits with 0. With
\`--count\` it exits with the exit code of the last run.

A shell that reads from a file or pipe (\`zkl < commands.txt\`) runs every line, even after a failure.
It exits with 3 if any line did, otherwise with 130 if any line did, otherwise with 1 if any line
failed. A closed standard output ends it with 3. An interactive shell exits with 0.

## Running a command

\`lock\`, \`elect\`, \`watch\` and [\`schedule\`](../scheduled-jobs.md#any-program-as-a-job) treat a command
and all processes that it starts as one *job*.

- The job has finished when its last process has exited. Until then the lock is held, and \`watch\`
  starts no further run. To leave a process running, start it as a daemon: \`setsid -f program\`.
- Termination signals (Ctrl-C, \`kill\`, a closed terminal) are forwarded to every process of the job.
  If the command has already exited with 0 and the signal cuts the rest of the job short, the exit
  code is 128 plus the signal number.
- The job is killed if the lock is lost, on a second Ctrl-C, or if \`zkl\` itself is killed. If \`zkl\`
  has no permission to kill a process after losing the lock, for example under \`sudo\`, it reports
  \`HOLD_LOST\` with the process id at once, and waits for the process.
- Standard output belongs to the job, and the messages of \`zkl\` go to standard error. With \`--json\`
  it is the reverse. If the reader of that JSON closes the pipe, the next event makes \`zkl\` kill the
  job and exit with 1.

The command is started without a shell, so a pipeline needs one: \`-- sh -c 'first | second'\`.

As process 1 of a container, \`zkl\` must reap the processes that outlive their parents. It leaves
that to \`/bin/sh\`, which takes its place, starts it again and forwards signals. Without that shell,
or before Node.js 22.15, it prints a warning: use an init then, such as \`docker run --init\`.

On a terminal, a process whose parent has exited is recognised by the variable \`_ZKL_JOB_<id>\`, so
it must keep its environment.

On Windows, the job ends with the command's own process, and a \`.cmd\` program such as \`npm\` runs
through cmd.exe. Ctrl-C reaches the job through the console. A lost lock, a second Ctrl-C and
\`watch --restart\` kill the command with its descendants. If \`zkl\` itself is killed, only the
command's own process is certain to die with it, so kill \`zkl\` with \`taskkill /f /t\`.

A waiting \`lock\` or \`elect\` survives outages of any length: if its session expires, it opens a new
one and joins the end of the queue. \`lock\` gives up only after \`--wait\`, or if it cannot reach the
cluster at the start. A free lock is acquired however short \`--wait\` is.

## Files and pipes

Input must be UTF-8 or UTF-16, with or without a byte-order mark, and lines may end with LF, CRLF or
CR. A line in any other encoding is rejected: save the file as UTF-8. When the output is not a
terminal, \`ls\` prints only the names. With \`--json\`, a final object reports the count and the zxid.

With \`--json\`, \`locks\` and \`sessions\` print one line for each lock or session, and a summary as the
last line. \`sessions ID\` prints only the session. If the server has no leader, the last line has a
\`warning\`.

| line | main fields |
| --- | --- |
| a lock | \`path\`, \`holderCount\`, \`waiterCount\`, and the arrays \`holders\` and \`waiters\`. Their entries have \`path\`, \`mode\`, \`session\`, \`client\`, \`createdAtMs\` and \`token\`, the fencing token as a decimal string |
| the summary of \`locks\` | \`locks\` (the number listed), \`more\`, \`deadlocks\` (arrays of lock paths) |
| a session | \`session\`, \`client\`, \`timeoutMs\`, \`expiresInMs\`, \`silent\`, \`ending\`, \`ephemeralCount\` |
| the summary of \`sessions\` | \`sessions\` (the number listed), \`total\`, \`more\` |

\`client\` is an object with \`name\`, \`caller\` and \`address\`, or null if the client is unknown. Use
\`select\` to skip the summary:

\`\`\`sh
zkl locks --json |
  jq -r 'select(.path) | .holders[] | [.path, .session, .token] | @tsv'
zkl sessions --json | jq -r 'select(.session) | [.session, .client.name] | @tsv'
\`\`\`

${commandTable.map(section).join('\n')}`;
}

test('the reference of the command line tells what the table of commands holds', async () => {
  await expect(page()).toMatchFileSnapshot('../../docs/reference/command-line.md');
});
