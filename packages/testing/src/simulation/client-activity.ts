import { posix } from 'node:path';
import { isZklError, type WatchStep } from '@zkl/client-sdk';
import {
  RECIPE_TIMEOUT_MS,
  type ClientObserver,
  type ObservedOperation,
  type Operation,
} from '@zkl/client-sdk/internal';
import type { CallType, FaultInjector, Target } from './faults.ts';
import type { ScheduledProcess } from './scheduler.ts';
import { show } from './trace.ts';

type Reply = Parameters<ObservedOperation['onReply']>[0];
type Step = { readonly kind: string; readonly path?: string | undefined; readonly data?: Uint8Array | null };

/** An entry in the queue of a lock, an election or a semaphore, with or without its number. */
const QUEUE_ENTRY = /\/(lock|read|write|permit)-(\d{10})?$/;

const showData = (data: Uint8Array): string => show(Buffer.from(data.subarray(0, 70)).toString());
const showStep = ({ kind, path, data }: Step): string =>
  [kind, path, data?.length && showData(data)].filter(Boolean).join(' ');

function showReply(reply: Reply | undefined): string {
  if (reply === undefined) return 'OK';
  if (reply.kind === 'transaction') return reply.committed && reply.branch === 'then' ? 'OK' : 'a condition failed';
  if (reply.kind === 'children') return show(reply.children.map(({ name }) => name));
  if ('data' in reply && reply.data) return showData(reply.data);
  return reply.kind === 'exists' ? String(reply.stat !== undefined) : 'OK';
}

/** Reports what a client does, to the trace and to the fault injector. */
export class ClientActivity implements ClientObserver {
  readonly #locks: string[];
  readonly #chroot: string;
  readonly #injector: FaultInjector;
  readonly #app: Target;
  readonly #process: ScheduledProcess;

  /** @param locks - The paths that the process holds, through any of its clients. */
  constructor(injector: FaultInjector, app: Target, process: ScheduledProcess, locks: string[], chroot: string) {
    [this.#locks, this.#chroot] = [locks, chroot];
    [this.#injector, this.#app, this.#process] = [injector, app, process];
  }

  onOperation({ body, path, timeoutMs }: Operation): ObservedOperation | undefined {
    if (body.kind === 'control') return undefined;
    const request = body.kind === 'write' ? body.command : body.query;
    // This is the poll behind `client.state`.
    if (request.kind === 'exists' && path === undefined) return undefined;
    const steps: readonly Step[] = request.kind === 'transaction' ? request.then : [request];
    // Only recipes use this timeout. Their other writes, such as the record of a job, do matter.
    const isOfLock =
      timeoutMs === RECIPE_TIMEOUT_MS && (body.kind === 'read' || QUEUE_ENTRY.test(steps.at(-1)?.path ?? ''));
    return this.#onCall(isOfLock || request.kind.startsWith('session') ? 'lock' : body.kind, request.kind, steps);
  }

  onQuestion<T>(method: string, path: string | undefined, answer: Promise<T>): Promise<T> {
    const kind = method.charAt(0).toLowerCase() + method.slice(1);
    const call = this.#onCall(/^(create|put|set|delete)/.test(kind) ? 'write' : 'read', kind, [{ kind, path }]);
    answer.then(
      () => call?.onEnd(1, undefined),
      (error: unknown) => call?.onEnd(1, error),
    );
    return answer;
  }

  onLockWait<T>(path: string, acquired: Promise<T>): Promise<T> {
    return this.#process.waitFor(path, acquired);
  }

  onLockHeld(path: string, token: bigint): (isLost: boolean) => void {
    this.#locks.push(path);
    this.#process.log('acquires', `${path}, token ${token}`);
    this.#injector.killOverdueHolder(this.#app);
    return (isLost) => {
      this.#locks.splice(this.#locks.indexOf(path), 1);
      this.#process.log(isLost ? 'has lost' : 'releases', path, isLost);
    };
  }

  onSchedule(path: string, after: (ms: number) => number | null): () => void {
    const { jobs, nowMs } = this.#process.scheduler;
    const fullPath = posix.join(this.#chroot, path);
    const job = jobs.getOrInsertComputed(fullPath, () => ({
      sinceMs: Math.floor(nowMs),
      after: (ms) => after(ms) ?? Infinity,
      hasRun: false,
    }));
    return () => void (job.hasRun = true);
  }

  onWatchStep(path: string, step: WatchStep): void {
    if (QUEUE_ENTRY.test(path)) return;
    if (step.kind === 'reset') this.#process.log('is notified:', `the current state of ${path}`);
    if (step.kind !== 'events') return;
    for (const { type, path, data } of step.events)
      this.#process.log('is notified:', showStep({ kind: type, path, data: data ?? null }));
  }

  #onCall(type: CallType, kind: string, steps: readonly Step[]): ObservedOperation | undefined {
    if (!this.#process.isAlive) return undefined;
    const call = this.#injector.onCall(this.#app, type, kind, [steps[0]?.path]);
    if (type === 'lock') return undefined;
    let last: Reply | undefined;
    return {
      onReply: (reply) => void (last = reply),
      onEnd: (_, error) => {
        // Any other error makes the client repeat the call in another form.
        if (error !== undefined && !isZklError(error)) return;
        const isUnknown = type === 'write' && error?.outcome === 'unknown';
        const result = `${error?.code ?? showReply(last)}${isUnknown ? ', outcome unknown' : ''}`;
        const request = steps.slice(0, 4).map(showStep).join(', ') + (steps.length > 4 ? ', ...' : '');
        this.#process.log(
          type === 'write' ? 'writes to zkl:' : 'reads from zkl:',
          `${request} -> ${result}`,
          isUnknown,
        );
        this.#injector.onServed(this.#app, type, call);
      },
    };
  }
}
