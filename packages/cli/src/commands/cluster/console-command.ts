import { once } from 'node:events';
import type { ProcessCluster } from '../../local-cluster/process-cluster.ts';
import { startConsoleProxy } from '../../console/console-proxy.ts';
import { CommandError, UsageError } from '../../output/explain-error.ts';
import { type CommandSpec, defineCommand } from '../../framework/command.ts';
import { callOptions, type Context } from '../../framework/context.ts';
import { integerFlag } from '../../framework/arguments/option-parsers.ts';

/** `console`: serves the web console with the credentials of the command line. */
export const consoleCommand: CommandSpec = defineCommand({
  name: 'console',
  summary: 'serve the web console on this machine, until Ctrl-C',
  explanation:
    'Every server has the console at /console/, but that page stops with its server and needs a ' +
    'token. This command passes the calls of the page to any available server, with your ' +
    'certificate or token. It listens on 127.0.0.1 only. Each link that it prints works once, and ' +
    'the browser then stays connected until the command ends.',
  examples: ['console', 'console --port 8080'],
  options: [{ ...integerFlag('--port <port>', 1, 65_535), summary: 'local port (default: any free port)' }],
  run: (context, _, options) => serve(context, options.port ?? 0),
});

/**
 * Says how to open the console of a local cluster. With TLS, browsers lack its CA and certificate.
 */
export function consoleHint({ tls, endpoints }: Pick<ProcessCluster, 'tls' | 'endpoints'>): string {
  return `web console: ${tls === undefined ? `http://${endpoints[0]}/console/` : 'run `zkl console`'}`;
}

async function serve(context: Context, port: number): Promise<void> {
  const { connection, output, signal } = context;
  await using client = await connection.another({ messageBytesMax: 64 * 1024 * 1024 });
  // Report wrong addresses and credentials here, where the user can correct them.
  const { caller, note } = await client.cluster.whoami(callOptions(context));
  if (caller === '') throw new CommandError('CREDENTIALS_REFUSED', 'the credentials were refused', note);
  let links = 0;
  const onLink = (url: string): void => {
    const introduction =
      links++ === 0 ? 'open this link, which works once:' : 'a browser has connected; for another, open:';
    output.verbatim({ command: 'console', url }, () => `${introduction}\n${url}`);
  };
  await using _proxy = await startConsoleProxy(client, { port, onLink }).catch((error: NodeJS.ErrnoException) => {
    if (error.syscall !== 'listen') throw error;
    throw new UsageError(`cannot listen on port ${port}: ${error.code}`, 'Choose another port, or omit --port.');
  });
  if (!signal.aborted) await once(signal, 'abort');
}
