import type { ServerId, Zxid } from '@zkl/consensus';
import { maxZxid, ZXID_ZERO } from '@zkl/consensus';
import { encodeCommand, type Command, type Result } from '@zkl/state-machine';
import type { EventQueue, Random } from '@zkl/testing/virtual-time';
import { UNITS_PER_TICK } from '../shared/ticks.ts';
import type { Call } from '../history/record.ts';
import { keyOf } from '../shared/zxid-key.ts';
import { submitRead, submitWrite, type ReadAnswer, type WriteAnswer } from './request-handling.ts';
import type { NodeSettings } from './settings.ts';
import { drawOperation, answeredRead, answeredWrite, type Plan } from './draw-client-call.ts';
import type { ServerRun } from './server-process.ts';
import type { NodeServer } from './server.ts';

export interface ClientContext {
  readonly settings: NodeSettings;
  readonly queue: EventQueue;
  readonly random: Random;
  readonly servers: readonly NodeServer[];
  readonly history: Call[];
  onReply(server: NodeServer, client: string, requestId: number, result: Result): void;
  onRead(server: NodeServer, operation: Call, served: Zxid): void;
  onDone(client: string): void;
  violate(property: string, message: string): void;
  count(what: string): void;
}

const ATTEMPTS_MAX = 6;
const LATENCY_MAX = 40;

/**
 * A node-level client that makes one call at a time. It retries a write under the same write id, on
 * any server, until it gets a response or runs out of attempts. It records its calls in the history
 * for the checkers.
 */
export class NodeClient {
  readonly id: string;
  readonly #context: ClientContext;
  readonly #versions = new Map<string, number>();
  /** The client's id in the exactly-once table. It changes if the cluster forgets the client. */
  #name: string;
  #names = 1;
  #requestId = 0;
  #values = 0;
  #seen: Zxid = ZXID_ZERO;
  #leader: ServerId | undefined;
  #isStopped = false;
  /** Counts the calls and their attempts, so that responses to earlier ones are ignored. */
  #call = 0;
  #attempt = 0;
  #mayBeApplied = false;
  isIdle = true;

  constructor(id: string, context: ClientContext) {
    this.id = id;
    this.#name = id;
    this.#context = context;
  }

  start(): void {
    this.#isStopped = false;
    if (this.isIdle) this.#think();
  }

  /** Finishes the current call, and makes no more. */
  stop(): void {
    this.#isStopped = true;
  }

  /** Makes this call without the usual pause, for the last calls of a simulation. */
  callNow(plan: Plan): void {
    this.#begin(plan);
  }

  #think(): void {
    const { queue, random, settings } = this.#context;
    this.isIdle = true;
    queue.after(1 + random.below(2 * settings.thinkTime), () => {
      if (this.#isStopped || !this.isIdle) return;
      this.#begin(drawOperation(random, settings, (key) => this.#versions.get(key), this.#value()));
    });
  }

  #value(): string {
    return `${this.id}.${++this.#values}`.padEnd(this.#context.settings.valueBytes, '.');
  }

  #begin(plan: Plan): void {
    this.isIdle = false;
    this.#call++;
    this.#attempt = 0;
    this.#mayBeApplied = false;
    const start = this.#context.queue.now;
    if (plan.command !== undefined) this.#requestId++;
    this.#try(plan, start);
  }

  #try(plan: Plan, start: number): void {
    const { queue, settings } = this.#context;
    const [call, attempt] = [this.#call, ++this.#attempt];
    if (attempt > ATTEMPTS_MAX) return this.#giveUp(plan, start);
    const isCurrent = (): boolean => call === this.#call && attempt === this.#attempt && !this.isIdle;
    queue.after(settings.callTimeout, () => {
      if (!isCurrent()) return;
      this.#mayBeApplied = true;
      this.#leader = undefined;
      this.#try(plan, start);
    });
    const server = this.#choose();
    if (plan.command !== undefined) this.#sendWrite(server, plan, plan.command, start, isCurrent);
    else this.#sendRead(server, plan, start, isCurrent);
  }

  #choose(): NodeServer {
    const { servers, random } = this.#context;
    const known = this.#leader;
    this.#leader = undefined;
    return (
      (known === undefined ? undefined : servers[known - 1]) ?? random.pick(servers.filter(({ isAbsent }) => !isAbsent))
    );
  }

  /** Sends a request and receives its response. Either is lost if the server's process dies. */
  #exchange<A>(
    server: NodeServer,
    isCurrent: () => boolean,
    ask: (run: ServerRun, done: (answer: A) => void) => void,
    onAnswer: (answer: A) => void,
    onRefused: () => void,
  ): void {
    const { queue, random } = this.#context;
    const latency = (): number => 1 + random.below(LATENCY_MAX);
    queue.after(latency(), () => {
      const { run } = server;
      if (run === undefined) {
        queue.after(latency(), () => {
          if (isCurrent()) onRefused();
        });
        return;
      }
      server.whenAwake(() =>
        ask(run, (answer) => {
          // A process that died during this event sends no response.
          if (!run.isAlive) return;
          queue.after(latency(), () => {
            if (isCurrent()) onAnswer(answer);
          });
        }),
      );
    });
  }

  #sendWrite(server: NodeServer, plan: Plan, command: Command, start: number, isCurrent: () => boolean): void {
    const { settings } = this.#context;
    if (this.#mayBeApplied && settings.plantedBugs.has('client-retries-under-another-name')) this.#requestId++;
    const requestId = this.#requestId;
    const clientId = this.#name;
    const operation = encodeCommand(command, { writeId: { clientId, requestId, answeredThrough: requestId - 1 } });
    const ask = (run: ServerRun, done: (answer: WriteAnswer) => void): void =>
      submitWrite(run, operation, (answer) => {
        if (answer.kind === 'done' && run.isAlive) this.#context.onReply(server, clientId, requestId, answer.result);
        done(answer);
      });
    const again = (): void => this.#tryLater(plan, start);
    const onAnswer = (answer: WriteAnswer): void => {
      if (answer.kind === 'done') {
        this.#leader = server.id;
        if (isForgotten(answer.result)) return this.#retryWithNewId(plan, start);
        return this.#finish(plan.key, answeredWrite(this.#operationOf(plan, start), answer.result), answer.result.zxid);
      }
      if (answer.kind === 'unknown') {
        this.#mayBeApplied = true;
        if (settings.plantedBugs.has('client-takes-unknown-for-done'))
          return this.#finish(plan.key, this.#operationOf(plan, start), ZXID_ZERO);
      }
      if (answer.kind === 'redirected') this.#leader = answer.leader;
      again();
    };
    this.#exchange(server, isCurrent, ask, onAnswer, again);
  }

  /**
   * Switches to a new client id. The cluster does not know the old one, because the client's first
   * writes never reached the log. A write that may have been applied under the old id is not
   * retried.
   */
  #retryWithNewId(plan: Plan, start: number): void {
    this.#name = `${this.id}-${++this.#names}`;
    this.#requestId = 1;
    if (this.#mayBeApplied) this.#giveUp(plan, start);
    else this.#tryLater(plan, start);
  }

  #sendRead(server: NodeServer, plan: Plan, start: number, isCurrent: () => boolean): void {
    const { settings, queue } = this.#context;
    const request = { key: plan.key, consistency: plan.consistency!, atLeast: this.#seen };
    const ask = (run: ServerRun, done: (answer: ReadAnswer) => void): void =>
      submitRead(run, request, settings.plantedBugs, done);
    const again = (): void => this.#tryLater(plan, start);
    const onAnswer = (answer: ReadAnswer): void => {
      if (answer.kind === 'refused') return again();
      const operation = answeredRead({ client: this.id, start, end: queue.now }, plan, answer);
      this.#context.onRead(server, operation, answer.zxid);
      if (plan.consistency === 'atLeast' && keyOf(answer.zxid) < keyOf(request.atLeast))
        this.#context.violate('reads-at-least', `${JSON.stringify(operation)} is older than ${keyOf(request.atLeast)}`);
      this.#finish(plan.key, operation, plan.consistency === 'local' ? ZXID_ZERO : answer.zxid);
    };
    this.#exchange(server, isCurrent, ask, onAnswer, again);
  }

  #operationOf(plan: Plan, start: number): Call {
    return plan.operation({ client: this.id, start }, this.#context.queue.now);
  }

  #tryLater(plan: Plan, start: number): void {
    const { queue, random } = this.#context;
    const [call, attempt] = [this.#call, this.#attempt];
    queue.after(1 + random.below(4 * UNITS_PER_TICK), () => {
      if (call === this.#call && attempt === this.#attempt && !this.isIdle) this.#try(plan, start);
    });
  }

  #finish(key: string, operation: Call | string, zxid: Zxid): void {
    if (typeof operation === 'string')
      return this.#context.violate('exactly-once', `${this.#name}/${this.#requestId}: ${operation}`);
    this.#seen = maxZxid(this.#seen, zxid);
    if ('version' in operation && operation.version !== undefined) this.#versions.set(key, operation.version);
    if (operation.kind === 'create' && operation.refused === undefined) this.#versions.set(key, 0);
    this.#context.history.push(operation);
    this.#context.count(`client ${operation.kind}`);
    this.#done();
  }

  /** Gives up on a call. It is recorded only if it is a write that may have been applied. */
  #giveUp(plan: Plan, start: number): void {
    const { history } = this.#context;
    this.#context.count(this.#mayBeApplied ? 'client unknown' : 'client refused');
    if (this.#mayBeApplied && plan.command !== undefined)
      history.push(plan.operation({ client: this.id, start }, undefined));
    this.#done();
  }

  #done(): void {
    this.isIdle = true;
    this.#context.onDone(this.id);
    if (!this.#isStopped) this.#think();
  }
}

function isForgotten(result: Result): boolean {
  return result.kind === 'error' && result.code === 'CLIENT_FORGOTTEN';
}
