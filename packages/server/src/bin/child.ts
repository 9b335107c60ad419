/** The child's side of a server in a child process. The other is `embedded/child-server.ts`. */
import { deferred } from '../base/deferred.ts';
import { silentLogger, type Logger } from '../base/logging/logger.ts';
import { forwardingLogger } from '../embedded/child-logs.ts';
import { VIEW_EVERY_MS, type Call, type FromChild, type ToChild } from '../embedded/child-messages.ts';
import { serializeError } from '../embedded/serialized-error.ts';
import { LocalServer } from '../lifecycle/local-server.ts';
import type { ServerOptions } from '../options/resolve-options.ts';
import { preloadModules } from './preload-modules.ts';
import { gcAfterBuffers } from './gc-after-buffers.ts';
import { gcAfterDeletes } from './gc-after-deletes.ts';
import { loadTelemetry, type LoadedTelemetry } from './telemetry-module.ts';
import { tuneV8 } from './tune-v8.ts';

/** Runs a server as the parent process directs. The parent ends this process. */
export function serveParent(): void {
  const host = new ServerHost();
  process.on('message', (message: ToChild) => host.onMessage(message));
  process.on('uncaughtException', (error) => host.onDefect(error));
}

function send(message: FromChild, onSent: () => void = () => undefined): void {
  process.send?.(message, onSent);
}

class ServerHost {
  readonly #drained = deferred<void>();
  #logger: Logger = silentLogger;
  #server: LocalServer | undefined;
  #telemetry: LoadedTelemetry | undefined;
  #unsentViews = 0;

  onMessage(message: ToChild): void {
    if (message.kind === 'start') {
      if (message.logs) this.#logger = forwardingLogger((line, onSent) => send({ kind: 'log', line }, onSent));
      this.#start(message.options).catch((error: unknown) => this.#onFailure(error));
    } else if (message.kind === 'call') {
      const { id, call } = message;
      this.#call(call).then(
        (result) => this.#report({ kind: 'reply', id, result }),
        (error: unknown) => this.#report({ kind: 'reply', id, error: serializeError(error) }),
      );
    } else {
      this.#drained.resolve();
    }
  }

  /** A blocked application may delay the report, and the server must not serve meanwhile. */
  onDefect(error: Error): void {
    this.#logger.fatal(
      { event: 'defect', error },
      'uncaught exception: the process exits. Report this line with its stack trace',
    );
    send({ kind: 'failed', error: serializeError(error) }, () => process.exit(1));
    this.#server?.stop(false).catch(() => undefined);
  }

  async #start(options: ServerOptions): Promise<void> {
    this.#telemetry = await loadTelemetry(options.telemetryModule, this.#logger);
    await preloadModules(options);
    const server = await LocalServer.start(options, this.#logger, { telemetry: this.#telemetry });
    tuneV8();
    gcAfterBuffers();
    gcAfterDeletes(server, this.#logger);
    this.#server = server;
    this.#report({ kind: 'started', options: server.options });
    setInterval(() => this.#unsentViews === 0 && this.#sendView(), VIEW_EVERY_MS);
    // The parent rejects its own `ready` when the server stops or fails.
    server.ready.then(
      () => this.#report({ kind: 'ready' }),
      () => undefined,
    );
    this.#onFailure(await server.failed);
  }

  async #call(call: Call): Promise<unknown> {
    switch (call.method) {
      case 'reload':
        return this.#server?.reload();
      case 'leave':
        return this.#server?.leave();
      case 'expireSession':
        return this.#server?.expireSession(call.sessionId);
      case 'resync':
        return this.#server?.resync(call.options);
      case 'stop':
        await this.#server?.stop(call.graceful, call.graceful ? this.#drained.promise : undefined);
        return this.#telemetry?.shutdown();
    }
  }

  #onFailure(error: unknown): void {
    this.#report({ kind: 'failed', error: serializeError(error) });
  }

  #report(message: FromChild): void {
    this.#sendView();
    send(message);
  }

  #sendView(): void {
    if (this.#server === undefined) return;
    const { members, address, adminAddress, connections } = this.#server;
    const view = { members, address, adminAddress, connections, status: this.#server.status() };
    this.#unsentViews += 1;
    send({ kind: 'view', view }, () => (this.#unsentViews -= 1));
  }
}
