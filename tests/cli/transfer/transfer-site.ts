import { mkdir, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { Writable } from 'node:stream';
import { type Client, createClient } from '@zkl/client-sdk';
import { Connection, type ShellControl } from '../../../packages/cli/src/framework/context.ts';
import { type Invocation, parseInvocation } from '../../../packages/cli/src/framework/arguments/parse-invocation.ts';
import { toSettings } from '../../../packages/cli/src/framework/arguments/resolve-settings.ts';
import { commandTable } from '../../../packages/cli/src/commands/command-table.ts';
import { Output } from '../../../packages/cli/src/output/output.ts';
import { runCommand } from '../../../packages/cli/src/shell/run-invocation.ts';
import { type Cleanup, temporaryDirectory } from '../../support/cleanup.ts';
import { startServer, type TestServerOptions } from '../../support/cluster.ts';
import { PATIENCE_MS } from '../../support/until.ts';

/** Hooks that let a test act at an exact moment of a command. Their counts start at 1. */
export interface Hooks {
  readonly beforeCommit?: (count: number, interrupt: () => void) => unknown;
  /** Called while a command's transaction is in flight, to inject a change or an interruption. */
  readonly duringCommit?: (count: number, interrupt: () => void) => unknown;
  readonly beforeList?: (count: number) => unknown;
  readonly onOutput?: (text: string) => unknown;
  /** Aborting it interrupts the command, as Ctrl-C does. */
  readonly abort?: AbortController;
  readonly tokenFile?: string;
  /** Whether standard output counts as a terminal. */
  readonly isTerminal?: boolean;
  /** Runs the command as in an interactive shell, and answers its question. */
  readonly ask?: () => Promise<string>;
}

/**
 * Runs a `zkl` command in this process, against real servers given as for `--endpoints`.
 */
export async function runInProcess(endpoints: string, words: readonly string[], hooks: Hooks = {}) {
  const texts = { stdout: '', stderr: '' };
  const stream = (name: keyof typeof texts): Writable =>
    new Writable({
      write: (chunk: Buffer, _, done) => {
        texts[name] += chunk.toString();
        hooks.onOutput?.(chunk.toString());
        done();
      },
    });
  const parsed = parseInvocation(commandTable, words, { where: 'oneShot', version: '', colors: false }) as Invocation;
  const streams = { out: Object.assign(stream('stdout'), { isTTY: hooks.isTerminal }), error: stream('stderr') };
  const output = new Output({ json: parsed.globals.json === true, colors: false, streams });
  const flags = { endpoints, timeout: PATIENCE_MS, tokenFile: hooks.tokenFile };
  await using connection = new Connection(toSettings(flags, {}));
  const abort = hooks.abort ?? new AbortController();
  addHooks(await connection.client(), hooks, () => abort.abort());
  const code = await runCommand(
    parsed.spec!,
    { connection, output, signal: abort.signal, shell: hooks.ask && interactiveShell(hooks.ask) },
    parsed.args,
    parsed.options,
  );
  const lines = (): Record<string, unknown>[] =>
    texts.stdout
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line) as Record<string, unknown>);
  return { code, ...texts, lines };
}

function interactiveShell(ask: ShellControl['ask']): ShellControl {
  return { ask, isInteractive: true, directory: { current: '/' } } as ShellControl;
}

function addHooks(client: Client, { beforeCommit, duringCommit, beforeList }: Hooks, interrupt: () => void): void {
  const [transaction, listChildren] = [client.transaction.bind(client), client.listChildren.bind(client)];
  let [commits, lists] = [0, 0];
  client.listChildren = async (...args) => {
    await beforeList?.(++lists);
    return listChildren(...args);
  };
  client.transaction = () => {
    const builder = transaction();
    const commit = builder.commit.bind(builder);
    builder.commit = async (options) => {
      const count = ++commits;
      await beforeCommit?.(count, interrupt);
      const [result] = await Promise.all([commit(options), duringCommit?.(count, interrupt)]);
      return result;
    };
    return builder;
  };
}

/** The data of each znode or file by its relative path. */
export type Contents = Readonly<Record<string, string | Uint8Array | null>>;

/** A server, a client and a directory, for the tests of the commands that move subtrees. */
export async function startSite(cleanup: Cleanup, options?: TestServerOptions) {
  const { server } = await startServer(cleanup, options);
  return siteAt(cleanup, `127.0.0.1:${server.address.port}`);
}

/** Like `startSite`, but for servers that are already running. */
export async function siteAt(cleanup: Cleanup, endpoint: string) {
  const client = cleanup.use(createClient({ endpoints: endpoint.split(','), timeoutMs: PATIENCE_MS }));
  const directory = await temporaryDirectory(cleanup);
  let names = 0;
  /** Returns the subtree as Latin-1 text, by relative path, without using the code under test. */
  const dump = async (path: string, relative = '.'): Promise<Record<string, string | null>> => {
    const show = (data?: Uint8Array | null): string | null => (data ? Buffer.from(data).toString('latin1') : null);
    const found = { [relative]: show((await client.get(path)).data) };
    for await (const child of client.children(path, { withData: true, withStat: true })) {
      const name = relative === '.' ? child.name : `${relative}/${child.name}`;
      Object.assign(found, child.stat!.numChildren > 0 ? await dump(child.path, name) : { [name]: show(child.data) });
    }
    return found;
  };
  return {
    ...{ endpoint, client, directory, dump },
    run: (words: readonly string[], hooks?: Hooks) => runInProcess(endpoint, words, hooks),
    /** Returns the zxid of the new backup. The server may write by itself before and after it. */
    async backup(file: string): Promise<string> {
      const { code, stdout, stderr } = await runInProcess(endpoint, ['backup', 'save', file, '--json']);
      if (code !== 0) throw new Error(stderr);
      return (JSON.parse(stdout) as { zxid: string }).zxid;
    },
    /** Returns a znode path that does not exist yet. */
    newPath: (): string => `/t${++names}`,
    /** Creates a new subtree, and returns its path. Parents must come first. */
    async tree(contents: Contents): Promise<string> {
      const root = `/t${++names}`;
      await client.create(root, contents['.'] ?? null);
      const others = Object.entries(contents).filter(([path]) => path !== '.');
      await Promise.all(others.map(([path, data]) => client.create(`${root}/${path}`, data)));
      return root;
    },
    /** Creates a new directory of files, and returns its path. */
    async files(contents: Contents): Promise<string> {
      const root = join(directory, `d${++names}`);
      await mkdir(root);
      for (const [path, data] of Object.entries(contents)) {
        await mkdir(data === null ? join(root, path) : dirname(join(root, path)), { recursive: true });
        if (data !== null) await writeFile(join(root, path), data);
      }
      return root;
    },
  };
}

export type Site = Awaited<ReturnType<typeof startSite>>;

/** `count` znodes, named so that they sort by their number. */
export function numbered(count: number): Record<string, string> {
  return Object.fromEntries(Array.from({ length: count }, (_, n) => [`n${String(n).padStart(5, '0')}`, `${n}`]));
}
