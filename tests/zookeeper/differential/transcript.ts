// Runs a script of requests against one server, and records what its clients receive in a form that
// does not depend on the server's zxids, session ids and clock.
import type { Stat, Zxid } from '@zkl/wire';
import {
  CONNECTION_LOSS,
  ERROR,
  EVENT,
  JuteWriter,
  OP,
  requests,
  type RawRequest,
  type Received,
} from '@zkl/zookeeper/testing';
import { Cleanup } from '../../support/cleanup.ts';
import { openSession, type Connected } from '../harness.ts';

/** A request of the first client, a request of another one, or code whose result is recorded. */
export type Step =
  | RawRequest
  | { readonly by: number; readonly request: RawRequest }
  | ((run: Run) => Promise<unknown>);

/** `top` exists and belongs to the script. The others are paths below it, and do not exist yet. */
export type Paths = Readonly<Record<'top' | 'a' | 'b' | 'c' | 'ab' | 'abc', string>>;
export type Script = (paths: Paths) => readonly Step[];

/** The server that a script runs against. */
export interface Server {
  readonly address: string;
  /**
   * ZooKeeper queues the close of a connection among its responses, and writes the whole queue
   * before it closes. It can therefore answer one more read, and only the next one shows the close.
   */
  readonly closesLate?: boolean;
}

/** One step of a script, and everything that any ZooKeeper client received because of it. */
export interface Line {
  readonly step: string;
  readonly outcome: string;
}

/** Makes the client with this index send the request. */
export const by = (client: number, request: RawRequest): Step => ({ by: client, request });

const nameIn = (names: object, value: number): string =>
  Object.entries(names).find(([, known]) => known === value)?.[0] ?? String(value);
const errorName = (error: number): string => nameIn({ ...ERROR, connectionLoss: CONNECTION_LOSS }, error);
const numberOf = ({ epoch, counter }: Zxid): bigint => (BigInt(epoch) << 32n) | BigInt(counter);

/** The longest session timeout that both servers grant. */
const TIMEOUT_MS = 40_000;

/** The ZooKeeper writes whose response header carries the zxid of the write itself. */
const WRITES: readonly number[] = [OP.create, OP.create2, OP.delete, OP.setData, OP.setAcl];

/** Runs a script with new sessions, below a new znode at `top`. */
export async function transcribe(server: Server, top: string, script: Script): Promise<Line[]> {
  await using cleanup = new Cleanup();
  const run = new Run(cleanup, server);
  await (await run.connection(0)).client.call(requests.create(top));
  await run.takeReceived();
  const paths = { top, a: `${top}/a`, b: `${top}/b`, c: `${top}/c`, ab: `${top}/a/b`, abc: `${top}/a/b/c` };
  const lines: Line[] = [];
  for (const step of script(paths)) lines.push(await run.perform(step));
  await run.closeSessions();
  // Replace each zxid by its rank, so that the transcripts of ZooKeeper and zkl can be compared.
  const zxids = [...new Set(lines.flatMap(({ outcome }) => outcome.match(/zxid#\d{20}/g) ?? []))].sort();
  const ranks = new Map(zxids.map((zxid, rank) => [zxid, `z${rank + 1}`]));
  return lines.map(({ step, outcome }) => ({
    step: step.replaceAll(top, '~'),
    outcome: outcome.replaceAll(/zxid#\d{20}/g, (zxid) => ranks.get(zxid)!).replaceAll(top, '~'),
  }));
}

/** The clients of one script. A client whose connection has closed continues with a new session. */
export class Run {
  readonly cleanup: Cleanup;
  readonly address: string;
  readonly #closesLate: boolean;
  readonly #connections: (Connected | undefined)[] = [];
  readonly #sessions: bigint[] = [0n];
  readonly #timesByZxid = new Map<bigint, number>();
  readonly #startedAtMs = Date.now();

  constructor(cleanup: Cleanup, { address, closesLate = false }: Server) {
    this.cleanup = cleanup;
    this.address = address;
    this.#closesLate = closesLate;
  }

  async connection(index: number): Promise<Connected> {
    const opened = (this.#connections[index] ??= await openSession(this.cleanup, this.address, {
      timeoutMs: TIMEOUT_MS,
    }));
    const session = numberOf(opened.connected.session);
    if (!this.#sessions.includes(session)) this.#sessions.push(session);
    return opened;
  }

  /** Drops a client's connection, and resumes its session on a new one. */
  async reconnect(index: number): Promise<Connected> {
    const { socket, client, connected } = await this.connection(index);
    socket.destroy();
    const options = { ...connected, lastSeen: client.lastZxid };
    return (this.#connections[index] = await openSession(this.cleanup, this.address, options));
  }

  async perform(step: Step): Promise<Line> {
    if (typeof step === 'function') {
      const result = await step(this);
      const outcome = [...(result === undefined ? [] : [this.#show(result)]), ...(await this.takeReceived())];
      return { step: String(step).replaceAll(/\s+/g, ' ').slice(0, 100), outcome: outcome.join('; ') };
    }
    const { by: index, request } = 'by' in step ? step : { by: 0, request: step };
    const { error } = await (await this.connection(index)).client.send(request);
    const outcome = await this.takeReceived();
    // Neither server defines the order in which a session's ephemeral znodes are deleted.
    if (request.op === OP.closeSession) outcome.sort();
    if (error === CONNECTION_LOSS) outcome.unshift('no response');
    return { step: `${index}: ${describe(request)}`, outcome: outcome.join('; ') };
  }

  /** Returns what the clients have received. A read on each connection flushes its events. */
  async takeReceived(): Promise<string[]> {
    const outcome: string[] = [];
    for (const [index, opened] of this.#connections.entries()) {
      if (opened === undefined) continue;
      const read = requests.exists('/zookeeper');
      const flush = await opened.client.send(read);
      const last = this.#closesLate ? await opened.client.send(read) : flush;
      const received = opened.client.received.splice(0).filter((frame) => frame !== flush && frame !== last);
      const texts = received.map((frame) => this.#showFrame(frame));
      if (last.error === CONNECTION_LOSS) {
        texts.push('closed');
        this.#connections[index] = undefined;
      }
      outcome.push(...texts.map((text) => (index === 0 ? text : `${index}: ${text}`)));
    }
    return outcome;
  }

  async closeSessions(): Promise<void> {
    for (const opened of this.#connections) await opened?.client.send(requests.closeSession());
  }

  #showFrame(frame: Received): string {
    if (frame.kind === 'event') return `${nameIn(EVENT, frame.type)} ${frame.path}`;
    if (frame.error !== 0) return errorName(frame.error);
    const at = WRITES.includes(frame.op) ? ` at ${showZxid(frame.zxid)}` : '';
    return `ok${frame.value === undefined ? '' : ` ${this.#show(frame.value)}`}${at}`;
  }

  #show(value: unknown): string {
    if (value instanceof Uint8Array) {
      return value.length > 64 ? `${value.length} bytes` : JSON.stringify(Buffer.from(value).toString('latin1'));
    }
    if (typeof value !== 'object' || value === null) return String(value);
    if ('czxid' in value) return this.#showStat(value as Stat);
    if ('op' in value && 'error' in value && 'value' in value) {
      if (value.op === OP.error) return errorName(value.error as number);
      return `${nameIn(OP, value.op as number)}${value.value === undefined ? '' : ` ${this.#show(value.value)}`}`;
    }
    const parts = Object.values(value).map((part) => this.#show(part));
    if (!Array.isArray(value)) return `{${parts.join(' ')}}`;
    // ZooKeeper returns names and auth IDs in the order of a hash table.
    const isUnordered = value.every((part: object) => typeof part === 'string' || Object.keys(part).length === 2);
    return `[${(isUnordered ? parts.sort() : parts).join(', ')}]`;
  }

  #showStat(stat: Stat): string {
    const { czxid, mzxid, pzxid, ctimeMs, mtimeMs, ephemeralOwner, ...counts } = stat;
    const session = this.#sessions.indexOf(numberOf(ephemeralOwner));
    return JSON.stringify({
      created: this.#showTime(czxid, ctimeMs),
      modified: this.#showTime(mzxid, mtimeMs),
      pzxid: showZxid(pzxid),
      owner: session < 0 ? `0x${numberOf(ephemeralOwner).toString(16)}` : session,
      ...counts,
    }).replaceAll('"', '');
  }

  /** A time is shown only if it is wrong: each zxid has one time, which lies within the run. */
  #showTime(zxid: Zxid, timeMs: number): string {
    const knownMs = this.#timesByZxid.get(numberOf(zxid)) ?? timeMs;
    this.#timesByZxid.set(numberOf(zxid), knownMs);
    const isPlausible = knownMs === timeMs && timeMs >= this.#startedAtMs - 1_000 && timeMs <= Date.now() + 1_000;
    return isPlausible ? showZxid(zxid) : `${showZxid(zxid)}@${timeMs}`;
  }
}

function showZxid(zxid: Zxid): string {
  return numberOf(zxid) === 0n ? '0' : `zxid#${String(numberOf(zxid)).padStart(20, '0')}`;
}

/** The operation and the printable part of its body, to find a step that fails. */
function describe(request: RawRequest): string {
  const out = new JuteWriter();
  request.write(out);
  const body = out.take().toString('latin1', 0, 400);
  return `${nameIn(OP, request.op)} ${body.replaceAll(/[^ -~]+/g, ' ').trim()}`;
}
