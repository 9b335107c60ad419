// Runs the ZooKeeper clients that `.ci/install-programs` takes from Debian.
import { spawn, spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { LEVEL_OF_ZOOKEEPER } from '@zkl/wire';
import { Cleanup } from '../../support/cleanup.ts';
import type { Cluster } from '../../support/cluster.ts';
import { PATIENCE_MS, until } from '../../support/until.ts';
import { JAVA_FLAGS, ZOOKEEPER_JAR } from '../real-zookeeper.ts';

/** Use the system Python: another Python earlier in `PATH` would not see Debian's packages. */
export const PYTHON = '/usr/bin/python3';
export const hasKazoo = spawnSync(PYTHON, ['-c', 'import kazoo']).status === 0;

/** The Netty libraries that TLS needs, which the manifest of Debian's ZooKeeper omits. */
const NETTY_JARS = ['codec', 'resolver', 'transport-native-unix-common'].map(
  (name) => `/usr/share/java/netty-${name}.jar`,
);

/** The command that `zkCli.sh` runs. Debian's package of that script needs a graphical JRE. */
export const zkCli = (...javaFlags: string[]): string[] => [
  'java',
  ...JAVA_FLAGS,
  ...javaFlags,
  '-cp',
  [ZOOKEEPER_JAR, ...NETTY_JARS].join(':'),
  'org.apache.zookeeper.ZooKeeperMain',
];

/** The path of a program in this directory. */
export const sourceOf = (name: string): string => fileURLToPath(new URL(name, import.meta.url));

/** A child process that runs a ZooKeeper client. */
export interface Program {
  /** Writes a line to the program's standard input. */
  type(line: string): void;
  /** Waits for this text on stdout or stderr, after the text of the previous call. */
  printed(text: string): Promise<void>;
  /** The same, and returns what was printed in between. */
  readUntil(text: string): Promise<string>;
  /**
   * Closes the program's standard input, and waits for it to exit. Rejects unless the exit code is
   * 0.
   */
  finish(): Promise<{ readonly lines: string[]; readonly stderr: string }>;
}

export function startProgram(cleanup: Cleanup, [command, ...args]: readonly string[], env = {}): Program {
  const child = spawn(command!, args, { env: { ...process.env, ...env } });
  cleanup.add(() => child.kill('SIGKILL'));
  const output = { stdout: '', stderr: '', both: '' };
  for (const name of ['stdout', 'stderr'] as const) {
    child[name].setEncoding('utf8').on('data', (text: string) => {
      output[name] += text;
      output.both += text;
    });
  }
  child.stdin.on('error', () => undefined);
  let hasEnded = false;
  let position = 0;
  child.once('close', () => (hasEnded = true));
  const waitFor = async (what: string, isDone: () => boolean): Promise<void> => {
    await until(() => isDone() || hasEnded, 2 * PATIENCE_MS).catch(() => undefined);
    if (!isDone()) throw new Error(`expected ${what} from ${command}, which printed:\n${output.both}`);
  };
  const readUntil = async (text: string): Promise<string> => {
    await waitFor(JSON.stringify(text), () => output.both.includes(text, position));
    const between = output.both.slice(position, output.both.indexOf(text, position));
    position += between.length + text.length;
    return between;
  };
  return {
    type: (line) => void child.stdin.write(`${line}\n`),
    printed: async (text) => void (await readUntil(text)),
    readUntil,
    finish: async () => {
      child.stdin.end();
      await waitFor('the exit code 0', () => hasEnded && child.exitCode === 0);
      return { lines: output.stdout.trimEnd().split('\n'), stderr: output.stderr };
    },
  };
}

/** Kills and restarts the leader and then the others, so that every client has to reconnect. */
export async function killEachServer(cluster: Cluster): Promise<void> {
  for (const id of new Set([await cluster.untilLeader(), ...cluster.ids])) {
    await cluster.kill([id]);
    await cluster.untilLeader();
    await cluster.start(id);
    await cluster.untilUp(cluster.ids, LEVEL_OF_ZOOKEEPER);
  }
}

/** Runs a program while each server is killed once, and returns its lines. */
export async function runAcrossKills(cluster: Cluster, command: readonly string[]): Promise<string> {
  await using processes = new Cleanup();
  const program = startProgram(processes, command);
  await program.printed('ready\n');
  await killEachServer(cluster);
  return (await program.finish()).lines.join(', ');
}

/** Types each line into an interactive program and waits for the expected output. */
export async function converse(program: Program, dialogue: Record<string, string>): Promise<void> {
  for (const [line, output] of Object.entries(dialogue)) {
    program.type(line);
    await program.printed(output);
  }
}
