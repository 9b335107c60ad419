import type { LogFields, Logger } from '@zkl/server';
import { until } from './until.ts';

type Line = LogFields & { readonly message: string };

/** A logger that records the lines of embedded servers. Each line has its server's `serverId`. */
export class ServerLog implements Logger {
  readonly lines: Line[];
  readonly #bindings: object;

  constructor(lines: Line[] = [], bindings: object = {}) {
    this.lines = lines;
    this.#bindings = bindings;
  }

  readonly info = (fields: LogFields, message = ''): void =>
    void this.lines.push({ ...this.#bindings, ...fields, message });
  readonly debug = this.info;
  readonly warn = this.info;
  readonly error = this.info;
  readonly fatal = this.info;

  child(bindings: object): ServerLog {
    return new ServerLog(this.lines, { ...this.#bindings, ...bindings });
  }

  /** A logger that also calls `listener`, synchronously, when the server logs this info event. */
  on(event: string, listener: () => void): Logger {
    const info = (fields: LogFields, message?: string): void => {
      this.info(fields, message);
      if (fields.event === event) listener();
    };
    const { debug, warn, error, fatal } = this;
    const logger: Logger = { debug, info, warn, error, fatal, child: () => logger };
    return logger;
  }

  /** The lines of one event, from all servers or from one. */
  events(event: string, serverId?: number): Line[] {
    return this.lines.filter((line) => line.event === event && (serverId ?? line['serverId']) === line['serverId']);
  }

  messages(event: string): string[] {
    return this.events(event).map(({ message }) => message);
  }

  /** Waits for an event whose message contains `text`, and resolves with that message. */
  untilMessage(event: string, text = ''): Promise<string> {
    return until(`${event}: ${text}`, () => this.messages(event).find((message) => message.includes(text)));
  }

  /** Waits until each of these servers has logged the event. */
  async untilLoggedBy(event: string, ...serverIds: number[]): Promise<void> {
    await until(`${event} on ${serverIds.join(', ')}`, () =>
      serverIds.every((id) => this.events(event, id).length > 0),
    );
  }

  clear(): void {
    this.lines.length = 0;
  }
}
