import { setTimeout as sleep } from 'node:timers/promises';
import type { CallOptions } from '../base/api/call-options.ts';
import type { Client } from '../client/api/client.ts';
import { isZklError, type ZklError } from '../base/api/zkl-error.ts';
import type { Caller } from '../engine/caller.ts';
import { backoffMs } from '../base/backoff.ts';
import type { ClusterAccess } from '../engine/cluster-access.ts';
import type { Endpoint } from '../engine/cluster/endpoint.ts';
import { badArguments } from '../base/options/validate.ts';
import { awaitHousekeeping, CallContext } from '../transport/errors/call-context.ts';
import { attemptsOfRead, interruptedError } from '../transport/errors/call-failure.ts';

/** Chooses the server to download a backup from, preferring followers to the leader. */
export class BackupServers {
  readonly access: ClusterAccess;
  readonly #client: Client;
  /**
   * The server that succeeded last. It is tried first, so a silent server delays only one request.
   */
  #chosen: Endpoint | undefined;

  constructor(client: Client) {
    // Reach into the client instead of adding a method, which would put this code into browser
    // bundles.
    const access = (client as { caller?: Caller } | undefined)?.caller?.clusterAccess;
    if (access === undefined || !('cluster' in client)) {
      throw badArguments('A backup needs a zkl client', 'Pass the object that createClient returns');
    }
    this.access = access;
    this.#client = client;
  }

  /**
   * Runs `work` on one server after another, and repeats the round until the call's timeout.
   *
   * @param work - Resolves with undefined if this server does not have the requested data.
   * @returns Undefined if none of the responding servers has it.
   */
  async onAny<T>(
    work: (endpoint: Endpoint) => Promise<T>,
    options: CallOptions,
    mayRetry: () => boolean = () => true,
  ): Promise<T | undefined> {
    let untilMs: number | undefined;
    for (let round = 1; ; round++) {
      const errors: ZklError[] = [];
      let isLacking = false;
      for await (const endpoint of this.#inOrder(options)) {
        try {
          const result = await work(endpoint);
          this.#chosen = endpoint;
          if (result !== undefined) return result;
          isLacking = true;
        } catch (error) {
          if (!isZklError(error) || ['ABORTED', 'CLIENT_CLOSED'].includes(error.code) || !mayRetry()) throw error;
          errors.push(error);
        }
      }
      this.#chosen = undefined;
      const answered = errors.filter(({ code }) => code !== 'CONNECTION_LOSS' && code !== 'TIMEOUT');
      const transient = answered.find(({ retryable }) => retryable);
      untilMs ??= performance.now() + (options.timeoutMs ?? this.access.options.timeoutMs);
      const isFinal = transient === undefined && (isLacking || answered.length > 0);
      if (isFinal || performance.now() >= untilMs) {
        if (isLacking) return undefined;
        throw transient ?? answered[0] ?? errors[0]!;
      }
      // If the signal is aborted, the next call reports it.
      await sleep(backoffMs(round), undefined, { signal: options.signal }).catch(() => undefined);
    }
  }

  async *#inOrder(options: CallOptions): AsyncGenerator<Endpoint> {
    const { access } = this;
    const chosen = this.#chosen;
    if (chosen !== undefined && access.router.endpoints.includes(chosen)) yield chosen;
    // This call also lets the client switch to a restored cluster.
    const { leaderId } = await this.#client.cluster.members(options);
    const { route, router } = access;
    if (route.kind === 'server') {
      yield await access.find(route.serverId, options);
      return;
    }
    if (access.options.discover) await access.learnMembers(options);
    const others = router.endpoints.filter((endpoint) => endpoint !== chosen);
    const rank = ({ serverId }: Endpoint): number => (serverId === leaderId ? 2 : serverId === undefined ? 1 : 0);
    for (const endpoint of others.sort((a, b) => rank(a) - rank(b))) {
      // A discovered address may be unreachable from here, or lead to another cluster.
      if (endpoint.isProven || (await this.#prove(endpoint, options))) yield endpoint;
    }
  }

  async #prove(endpoint: Endpoint, { timeoutMs, signal }: CallOptions): Promise<boolean> {
    const context = new CallContext(timeoutMs ?? this.access.options.timeoutMs, signal);
    const proof = await awaitHousekeeping(context, this.access.clusterUuids.prove(endpoint));
    context.dispose();
    if (proof.kind === 'aborted') throw interruptedError(attemptsOfRead(undefined), context, proof.kind);
    return proof.kind === 'result' && proof.value === undefined;
  }
}
