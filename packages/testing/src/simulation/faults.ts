import type { Directions, Party } from '../memory-network.ts';
import type { TestCluster } from '../test-cluster.ts';
import { Random } from '../virtual-time/random.ts';
import { CALL_FAULTS, type FaultKind } from './public-types.ts';
import { responseTypeOf, type PointType } from './fault-point-profile.ts';
import { describeCall, type CallDescription, type SiteCoverage } from './call-sites.ts';
import type { ScheduledProcess, Scheduler } from './scheduler.ts';
import type { Targeting } from './fault-targeting.ts';

/** The faults of a run by number, each with the call that triggered it, such as `write#2`. */
export type Injected = ReadonlyMap<number, string>;

export interface FaultOptions {
  /** The faults to inject. Default: all. */
  readonly only?: Injected | undefined;
  /** Chooses the faults of a targeted seed. */
  readonly targeting?: Targeting | undefined;
  readonly coverage?: SiteCoverage | undefined;
}

/** The instance of an application that a fault hits. */
export interface Target {
  readonly name: string;
  readonly party: Party;
  readonly process: ScheduledProcess;
  /** The paths of the locks that the process holds. */
  readonly locks: readonly string[];
  /** Like `kill -9` and SIGTERM. They resolve when the next process has started. */
  kill(downMs: number): Promise<void>;
  deploy(): Promise<void>;
}

/** How a fault changes the remote call that triggered it. */
export interface CallFault {
  heldUntil?: Promise<void>;
  isUnsent?: boolean;
  loses?: 'request' | 'response';
  /** Absent for the calls of a lock, and if the run has no use for call sites. */
  site?: CallDescription;
  siteKey?: string | undefined;
}

/** A remote call, a read or write of the application in zkl, or one that a lock makes. */
export type CallType = 'remote' | 'read' | 'write' | 'lock';
/**
 * What starts a fault: any call of the application, one of a lock's holder, and so on. `work` is
 * like `holder`, but never falls back to the calls that a lock makes.
 */
type Aim = 'call' | 'holder' | 'work' | 'write' | 'lock' | 'time';

const FAULT_EVERY_MS = 12_000;
const isOfCalls = (kind: FaultKind): boolean => (CALL_FAULTS as readonly string[]).includes(kind);
const seconds = (ms: number): string => `${(ms / 1_000).toFixed(1)} s`;

/** All settings are drawn in advance, so that leaving one fault out does not change the others. */
function drawFault(plan: Random, number: number, kind: FaultKind) {
  return {
    number,
    kind,
    aim: plan.pick<Aim>(
      isOfCalls(kind) ? ['call', 'holder'] : ['call', 'call', 'holder', 'holder', 'write', 'lock', 'time'],
    ),
    /** Without skipping, a call that directly follows another one would never be hit. */
    skips: plan.pick([0, 0, 0, 1, 1, 2, 3]),
    target: plan.fraction(),
    length: plan.fraction(),
    /** A stale holder does most harm between the first calls of its successor. */
    endsAfterCalls: plan.pick([1, 1, 1, 2, 3, Infinity, Infinity, Infinity]),
    /** Whether it starts before the request is sent, or after. */
    hitsRequest: plan.chance(0.6),
    seen: [] as string[],
  };
}
type Fault = ReturnType<typeof drawFault> & { readonly endsAtSiteKey?: string | undefined };

/** Plans the faults of one run, and starts each at its time or at a call after that time. */
export class FaultInjector {
  readonly injected: Map<number, string> = new Map();
  calls = 0;
  /** If this stays 0, the faults hit idle processes. */
  callsSinceFault = 0;
  readonly targeting: Targeting | undefined;
  readonly #coverage: SiteCoverage | undefined;
  readonly #seed: number;
  readonly #scheduler: Scheduler;
  readonly #plan: Random;
  readonly #only: Injected | undefined;
  readonly #armed = new Set<Fault>();
  readonly #ends: Promise<void>[] = [];
  readonly #onServed = new Set<(app: Target, type: CallType, call: CallFault) => void>();
  readonly #lastSiteKeys = new Map<Target, string | undefined>();
  #cluster!: TestCluster;
  #planned = 0;
  #inProgress = 0;
  #hasOwnCalls = false;
  #hasHolders = false;
  #remoteCallMs = -Infinity;
  /** The kill of a holder, if no call has triggered it in time. */
  #overdueKill: Fault | undefined;
  /** Faults must be able to outlast every session. */
  #lengthMaxMs = 30_000;

  constructor(seed: number, scheduler: Scheduler, { only, targeting, coverage }: FaultOptions) {
    [this.#seed, this.targeting, this.#coverage] = [seed, targeting, coverage];
    [this.#scheduler, this.#plan, this.#only] = [scheduler, new Random(seed, 1), only];
  }

  async inject(ms: number, kinds: readonly FaultKind[], cluster: TestCluster, apps: Target[]): Promise<void> {
    const [plan, scheduler] = [this.#plan, this.#scheduler];
    this.#cluster = cluster;
    this.targeting?.allow(kinds, scheduler.nowMs, ms);
    if (this.targeting?.hasTimedFaults === false) {
      await scheduler.world.sleep(ms);
      await Promise.all(this.#ends);
      return;
    }
    const draw = (from: readonly FaultKind[]): Fault => drawFault(plan, this.#planned++, plan.pick(from));
    // Each seed uses a few kinds, because some hide the effects of others.
    const chosen = plan.shuffled(kinds).slice(0, plan.between(2, 5));
    const faults: Fault[] = [];
    for (let leftMs = ms; leftMs > 0; leftMs -= FAULT_EVERY_MS) faults.push(draw(chosen));
    // One fault needs no call, so that even a quiet application gets one.
    const timed = kinds.filter((kind) => !isOfCalls(kind));
    if (timed.length > 0) faults.push({ ...draw(timed), aim: 'time' });
    // Two make a holder stale, which finds the most bugs.
    for (const endsAfterCalls of kinds.includes('pause') ? [1, plan.between(1, 3)] : [])
      faults.push({ ...draw(['pause']), aim: 'holder', hitsRequest: true, length: 1, endsAfterCalls });
    // One leaves the outcome of a write unknown.
    if (kinds.includes('partition'))
      faults.push({ ...draw(['partition']), aim: 'write', hitsRequest: false, length: 0.5 });
    for (const fault of faults) {
      // Some wait for the very first calls, because a job may be done in its first second. The
      // first fault starts early enough to meet a call.
      const atMs = Math.max(0, plan.fraction() * 1.08 - 0.08) * (fault === faults[0] ? ms / 2 : ms - 5);
      if (this.#only?.has(fault.number) === false) continue;
      void scheduler.world.sleep(atMs).then(() => {
        const healthy = apps.filter(({ process }) => process.isAlive && !process.isPaused);
        const targets = [...healthy, ...healthy.filter(({ locks }) => locks.length > 0)];
        if (fault.aim !== 'time') this.#armed.add(fault);
        else if (targets.length > 0) this.#start(fault, targets[Math.floor(fault.target * targets.length)]!, '');
      });
    }
    // One kills a holder in the middle of its work.
    const kill = kinds.includes('kill') && this.#killHolder(draw(['kill']), ms, apps);
    await Promise.all([kill, scheduler.world.sleep(ms)]);
    for (const fault of faults) this.#armed.delete(fault);
    await Promise.all(this.#ends);
  }

  /** Prefers one of the holder's calls. A holder that makes none is killed in the last quarter. */
  async #killHolder(drawn: Fault, ms: number, apps: Target[]): Promise<void> {
    const fault: Fault = { ...drawn, aim: 'work', skips: this.#plan.between(0, 3), length: 0 };
    if (this.#only?.has(fault.number) === false) return;
    const scheduler = this.#scheduler;
    const endMs = scheduler.nowMs + ms;
    void scheduler.world.sleep(ms * (0.05 + fault.target / 2)).then(() => this.#armed.add(fault));
    await scheduler.world.sleep(ms * 0.75);
    this.#overdueKill = fault;
    for (; this.#armed.has(fault) && scheduler.nowMs < endMs - 200; await scheduler.world.sleep(100))
      for (const app of apps) if (!app.process.isPaused) this.killOverdueHolder(app);
    for (const app of apps) this.killOverdueHolder(app);
    this.#armed.delete(fault);
  }

  /** Also called at each acquisition, because a lock may be held for no time at all. */
  killOverdueHolder(app: Target): void {
    this.#hasHolders ||= app.locks.length > 0;
    const fault = this.#overdueKill;
    if (fault !== undefined && this.#armed.has(fault) && app.locks.length > 0) this.#start(fault, app, '');
  }

  onSession(timeoutMs: number): void {
    this.#lengthMaxMs = Math.max(this.#lengthMaxMs, 3 * timeoutMs);
  }

  onCall(app: Target, type: CallType, method: string, values: readonly unknown[], callee?: unknown): CallFault {
    const call: CallFault = {};
    if (type !== 'lock' && (this.targeting ?? this.#coverage) !== undefined) {
      call.site = describeCall(type === 'remote' ? method : `zkl ${method}`, values, callee);
      call.siteKey = this.targeting?.profile.siteKeyOf(app.name, call.site);
      this.#coverage?.record(call.site, false);
    }
    const timed = this.#dueTimedFault(app, type, method);
    const isTargeted = type !== 'lock' && this.#startTargeted(app, type === 'remote' ? 'request' : type, call);
    if (timed !== undefined && !isTargeted) this.#start(timed, app, triggerOf(timed, method), call, type === 'remote');
    this.onActivity();
    return call;
  }

  /** A remote call has taken effect, and its caller has not received the result yet. */
  onResponse(app: Target, call: CallFault, result: unknown): void {
    if (this.targeting !== undefined && call.loses === undefined)
      this.#startTargeted(app, responseTypeOf(result), call);
  }

  /** Returns whether a fault was due. */
  #startTargeted(app: Target, type: PointType, call: CallFault): boolean {
    const [{ targeting }, { site, siteKey }] = [this, call];
    if (targeting === undefined || site === undefined || siteKey === undefined || app.process.isPaused) return false;
    const point = targeting.profile.pointOf(type, siteKey, site.method);
    const due = targeting.reach(point, this.#scheduler.nowMs, this.#inProgress > 0);
    if (due === undefined) return false;
    const { number, settings, trigger } = due;
    const drawn = drawFault(new Random(this.#seed, number), number, settings.kind);
    const siteKeys = { same: siteKey, previous: this.#lastSiteKeys.get(app) };
    const fault = { ...drawn, ...settings, endsAtSiteKey: settings.endsAtSite && siteKeys[settings.endsAtSite] };
    this.#start(fault, app, trigger, call, type !== 'read' && type !== 'write');
    return true;
  }

  /** While other faults are left out, a fault waits for the call that it hit in the full run. */
  #dueTimedFault(app: Target, type: CallType, method: string): Fault | undefined {
    this.#hasOwnCalls ||= type !== 'lock';
    this.#hasHolders ||= app.locks.length > 0;
    const isOwn = type !== 'lock' || !this.#hasOwnCalls;
    if (type === 'remote') this.#remoteCallMs = this.#scheduler.nowMs;
    const expectsRemoteCall = type !== 'remote' && this.#scheduler.nowMs - this.#remoteCallMs < FAULT_EVERY_MS;
    const isHolder = isOwn && (this.#hasHolders ? app.locks.length > 0 : this.#mayBeHolder(type));
    const fits = {
      call: isOwn,
      holder: isHolder,
      work: isHolder && type !== 'lock',
      write: type === 'write',
      lock: type === 'lock',
      time: false,
    };
    const due = [...this.#armed].filter((fault) => {
      if (!fits[fault.aim] || !app.process.isAlive || app.process.isPaused) return false;
      // At a call to zkl it would only be one more partition.
      if (isOfCalls(fault.kind) && expectsRemoteCall) return false;
      fault.seen.push(method);
      return this.#only ? this.#only.get(fault.number) === triggerOf(fault, method) : fault.seen.length > fault.skips;
    });
    return due[0];
  }

  onActivity(): void {
    this.calls += 1;
    if (this.injected.size > 0) this.callsSinceFault += 1;
  }

  /** Leases and claims report no holder. Their own calls go to zkl, and a holder's are remote. */
  #mayBeHolder(type: CallType): boolean {
    return this.#hasHolders || type === 'remote' || this.#remoteCallMs < 0;
  }

  onServed(app: Target, type: CallType, call: CallFault): void {
    this.#lastSiteKeys.set(app, call.siteKey);
    for (const listener of this.#onServed) listener(app, type, call);
  }

  #start(fault: Fault, app: Target, trigger: string, call: CallFault = {}, isRemote = false): void {
    const scheduler = this.#scheduler;
    const log = (text: string): void => {
      this.injected.set(fault.number, trigger);
      if (call.site !== undefined) this.#coverage?.record(call.site, true);
      scheduler.record(() => text, { mark: '!', key: text });
    };
    this.#armed.delete(fault);
    const end = scheduler.world.enter(() => this.#perform(fault, app, isRemote ? call : undefined, log));
    this.#inProgress += 1;
    this.#ends.push(
      end.then(
        () => void (this.#inProgress -= 1),
        (error: unknown) => scheduler.fail(error),
      ),
    );
  }

  async #perform(
    fault: Fault,
    app: Target,
    remoteCall: CallFault | undefined,
    log: (text: string) => void,
  ): Promise<void> {
    const [cluster, scheduler] = [this.#cluster, this.#scheduler];
    const { name, party, process } = app;
    const ms = 100 + Math.floor(fault.length * this.#lengthMaxMs);
    const block = (directions: Directions, end = scheduler.world.sleep(ms)) =>
      end.then(cluster.network.block(directions));
    const call = remoteCall ?? {};
    // A slow or lost call to the cluster is a partition.
    switch (remoteCall === undefined && isOfCalls(fault.kind) ? 'partition' : fault.kind) {
      case 'pause': {
        // Let a call to zkl be served first, so that the process resumes with a stale response.
        if (remoteCall === undefined) await block((_, to) => to === party, scheduler.world.sleep(2));
        if (!process.isAlive || process.isPaused) return;
        log(`${name} is paused`);
        process.pause();
        const ended = block((from, to) => from === party || to === party, this.#endOf(fault, app, ms));
        if (fault.hitsRequest) call.heldUntil = ended;
        await ended;
        if (!process.isAlive) return;
        log(`${name} resumes`);
        // It may read its input before its overdue timers fire.
        if (fault.target < 0.7) await scheduler.world.sleep(0);
        return process.resume();
      }
      case 'kill':
        log(`${name} is killed`);
        call.isUnsent = fault.hitsRequest;
        return app.kill(ms);
      case 'deploy':
        log(`${name} is asked to shut down`);
        return app.deploy();
      case 'partition':
        log(`${name} ${fault.hitsRequest ? 'cannot reach' : 'gets no responses from'} zkl`);
        await block(
          (from, to) => to === party || (fault.hitsRequest && from === party),
          fault.kind === 'slowCall' ? this.#endOf(fault, app, ms) : undefined,
        );
        return log(`the partition of ${name} ends`);
      case 'clockJump': {
        const byMs = fault.hitsRequest ? ms : -ms;
        log(`the wall clock of ${name} jumps by ${seconds(byMs)}`);
        process.wallOffsetMs += byMs;
        await scheduler.world.sleep(ms);
        process.wallOffsetMs -= byMs;
        return log(`the wall clock of ${name} is corrected`);
      }
      case 'slowCall':
        log(`a call of ${name} is delayed`);
        await (call.heldUntil = this.#endOf(fault, app, ms));
        return log(`the delayed call of ${name} arrives`);
      case 'lostRequest':
      case 'lostResponse':
        call.loses = fault.kind === 'lostRequest' ? 'request' : 'response';
        return log(`${name} gets ECONNRESET, because the ${call.loses} of its call is lost`);
      case 'killLeader': {
        const leader = cluster.servers.find(({ isLeader }) => isLeader);
        if (leader === undefined) return;
        log(`the leader of zkl is killed, and restarts after ${seconds(ms)}`);
        await Promise.all([leader.kill(), scheduler.world.sleep(ms)]);
        return leader.start();
      }
      case 'outage':
        log('zkl is unreachable');
        await block(() => true);
        return log('zkl is reachable again');
    }
  }

  #endOf({ endsAfterCalls, endsAtSiteKey }: Fault, held: Target, ms: number): Promise<void> {
    return new Promise((resolve) => {
      let left = endsAfterCalls;
      const locks = [...held.locks];
      const isSuccessor = (app: Target) => locks.length === 0 || locks.some((path) => app.locks.includes(path));
      const end = (): void => (this.#onServed.delete(listener), resolve());
      const listener = (app: Target, type: CallType, { siteKey }: CallFault): void => {
        const counts = endsAtSiteKey === undefined ? this.#mayBeHolder(type) : siteKey === endsAtSiteKey;
        if (counts && app !== held && isSuccessor(app) && (left -= 1) === 0) end();
      };
      this.#onServed.add(listener);
      void this.#scheduler.world.sleep(ms).then(end);
    });
  }
}

const triggerOf = ({ seen }: Fault, method: string): string =>
  `${method}#${seen.filter((each) => each === method).length}`;
