import type { ServerId } from '@zkl/consensus';
import type { ServerOptions } from '../../options/resolve-options.ts';
import type { ClusterView } from '../cluster-view.ts';
import { hexOf } from '../generate-ids.ts';
import { syncedMemberIds } from './synced-members.ts';
import type { ReplicaCore } from '../replica-core.ts';

const [OFF, OPTIONAL, REQUIRED] = [0, 1, 2];
/**
 * In the order of `About.protections`. Only a policy can change while a server runs. Data
 * directories store the keys, joined by commas, so a key must never change. Messages use `name`.
 */
const PROTECTIONS = [
  {
    key: 'a policy',
    name: 'a policy',
    fix: 'set auth.policyFile to the policy of the other servers, without "enforce: false"',
  },
  { key: 'TLS', name: 'TLS', fix: 'set tls.mode to required' },
  { key: 'client certificates', name: 'client certificates', fix: 'set tls.clientCertificates to required' },
];
/** Lists the protections that this server must not drop while the other voters may require them. */
const NOTE = 'protections';
const REPORT_EVERY_MS = 1_000;

/** The value of `HandshakeInfo.protections` for a server with these options. */
export function protectionsOf({ auth, tls }: ServerOptions, isEnforcing: boolean): string {
  const policy = isEnforcing ? REQUIRED : auth.policyFile === undefined ? OFF : OPTIONAL;
  const encryption = tls.mode === 'off' ? OFF : tls.mode === 'optional' ? OPTIONAL : REQUIRED;
  const certificates = encryption === REQUIRED && tls.clientCertificates === 'required' ? REQUIRED : OPTIONAL;
  return hexOf(Uint8Array.of(policy, encryption, certificates));
}

const levelOf = (protections: string | undefined, at: number): number | undefined =>
  Buffer.from(protections ?? '', 'hex')[at];

/**
 * Each server checks its own clients, so one member without the policy or TLS would open the whole
 * cluster. Servers therefore report each protection as off, optional or required.
 *
 * A new member must require whatever the voters require. An existing member that has it off keeps
 * voting, but rejects clients. One that has it optional serves, because that is the step by which
 * an operator turns a protection on or off without downtime.
 */
export class Protections {
  readonly #core: ReplicaCore;
  readonly #view: ClusterView;
  readonly #isEnforcing: () => boolean;
  /** The last report of each peer, connected or not. */
  readonly #reports = new Map<ServerId, string | undefined>();
  /** The value of `NOTE`. Undefined until the log is recovered. */
  #kept: string | undefined;
  #reason: string | undefined;
  #timer: NodeJS.Timeout | undefined;

  constructor(core: ReplicaCore, view: ClusterView, isEnforcing: () => boolean) {
    this.#core = core;
    this.#view = view;
    this.#isEnforcing = isEnforcing;
    core.transport.on('protections', (from, report) => this.onReport(from, hexOf(report)));
    core.membership.onChange(() => this.#check());
  }

  get own(): string {
    return protectionsOf(this.#core.options, this.#isEnforcing());
  }

  /** Call it once the log is recovered, and before clients are served. */
  start(): void {
    this.#kept = this.#core.logStore.notes?.get(NOTE) ?? '';
    this.#check();
  }

  stop(): void {
    clearInterval(this.#timer);
    this.#kept = undefined;
  }

  onReport(from: ServerId, protections: string | undefined): void {
    this.#reports.set(from, protections);
    this.#check();
  }

  /** Why a server with these protections may not become a member, or undefined if it may. */
  refusalOf(theirs: string | undefined): string | undefined {
    const missing = PROTECTIONS.find((_, at) => {
      const { strict, lenient } = this.#count(at, this.#core.membership.voters);
      return strict > 0 && strict >= lenient && (levelOf(theirs, at) ?? REQUIRED) < REQUIRED;
    });
    return missing && `The cluster requires ${missing.name}, and the new server does not: ${missing.fix}.`;
  }

  #count(at: number, ids: readonly ServerId[]): { strict: number; lenient: number } {
    const { selfId } = this.#core.membership;
    const levels = ids.flatMap((id) => levelOf(id === selfId ? this.own : this.#reports.get(id), at) ?? []);
    const strict = levels.filter((level) => level >= REQUIRED).length;
    return { strict, lenient: levels.length - strict };
  }

  #check(): void {
    if (this.#kept === undefined) return;
    const { options, membership, logStore, logger } = this.#core;
    const { own } = this;
    const others = membership.voters.filter((id) => id !== membership.selfId);
    const before = this.#kept.split(',');
    const kept = PROTECTIONS.filter(({ key }, at) => {
      if (levelOf(own, at) !== OFF) return levelOf(own, at) === REQUIRED;
      const { strict, lenient } = this.#count(at, others);
      // Once a protection was required, neither a partition nor a second mistake opens this server.
      return before.includes(key) ? others.length > 0 && 2 * lenient <= others.length : strict > lenient;
    });
    const note = kept.map(({ key }) => key).join(',');
    if (note !== this.#kept) void logStore.note?.({ [NOTE]: note || undefined }).catch(() => undefined);
    this.#kept = note;
    const missing = kept.find((protection) => levelOf(own, PROTECTIONS.indexOf(protection)) === OFF);
    const reason =
      missing && `This server rejects clients, because its cluster requires ${missing.name}: ${missing.fix}`;
    if ((reason ?? options.auth.policyFile) !== undefined)
      this.#timer ??= setInterval(() => this.#onTimer(), REPORT_EVERY_MS).unref();
    if (reason === this.#reason) return;
    this.#reason = reason;
    if (reason !== undefined) logger.error({ event: 'unprotected' }, reason);
    this.#view.withhold('unprotected', reason);
  }

  #onTimer(): void {
    const { node, membership, transport } = this.#core;
    const { own } = this;
    const value = Buffer.from(own, 'hex');
    for (const peer of membership.peers) transport.sendControl(peer, { case: 'protections', value });
    this.#check();
    if (this.#reason === undefined) return;
    // Clients prefer the leader, and would keep returning to one that rejects them.
    const isStricterVoter = (id: ServerId): boolean =>
      membership.voters.includes(id) && (this.#reports.get(id) ?? '') > own;
    const successor = syncedMemberIds(node.status, membership.selfId).find(isStricterVoter);
    if (successor !== undefined) void node.transferLeadership(successor).catch(() => undefined);
  }
}
