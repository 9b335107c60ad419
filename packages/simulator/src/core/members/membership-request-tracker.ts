import { compareZxid, Quorums, ZXID_ZERO, type MemberChange, type Ready, type ServerId } from '@zkl/consensus';
import { Violation } from '../../shared/violation.ts';
import type { CoreServer } from '../server.ts';
import type { MemberContext } from './context.ts';

interface Request {
  readonly server: CoreServer;
  readonly run: number;
  /** The requested membership change. Undefined for a leadership transfer. */
  readonly change: MemberChange | undefined;
}

/** Sends membership changes and leadership transfers to servers, and tracks them until they end. */
export class Requests {
  readonly #context: MemberContext;
  readonly #pending = new Map<number, Request>();
  #ticket = 0;

  constructor(context: MemberContext) {
    this.#context = context;
  }

  /** Whether every request has an outcome, or has ended with the process of its server. */
  get isIdle(): boolean {
    return this.#open().length === 0;
  }

  /** Asks for these voters and observers. All other members are removed. */
  change(server: CoreServer, voters: readonly ServerId[], observers: readonly ServerId[]): void {
    const { quorums, memberList } = server.core!;
    const ticket = ++this.#ticket;
    const kept = [...voters, ...observers];
    const removed = quorums.ids.filter((id) => !kept.includes(id));
    // The address is unique to this request, so that checkers can recognize its blocks.
    const members = [...kept, ...removed].map((id) => ({ id, address: `change-${ticket}`, wantsVote: true }));
    const change = { basedOn: memberList?.zxid ?? ZXID_ZERO, voters, members, removed };
    const { trace } = this.#context;
    if (trace.isPrinted)
      trace.line(server.id, `is asked for voters [${voters.join(' ')}], observers [${observers.join(' ')}]`);
    this.#pending.set(ticket, { server, run: server.run, change });
    server.input({ kind: 'changeMembers', ticket, change });
  }

  transfer(server: CoreServer, to: ServerId | undefined): void {
    const ticket = ++this.#ticket;
    this.#context.trace.line(server.id, `is asked to transfer leadership to ${to ?? 'any voter'}`);
    this.#pending.set(ticket, { server, run: server.run, change: undefined });
    server.input({ kind: 'transferLeadership', ticket, to });
  }

  onReady(server: CoreServer, { changes, transfers }: Ready): void {
    if (changes.length + transfers.length === 0) return;
    for (const { ticket, outcome } of changes) {
      this.#context.onChangeEnded(this.#take(server, ticket, 'change', outcome).change!, outcome);
    }
    for (const { ticket, outcome } of transfers) this.#take(server, ticket, 'transfer', outcome);
  }

  /**
   * The quorums that are in effect or may take effect: those of the last committed member list, of
   * every later list on any server, and of the changes that a leader may be about to log.
   */
  possibleQuorums(): Quorums[] {
    const { servers, history } = this.#context;
    const { committed } = history;
    // A proposed list may be on no server, and still arrive after its leader has lost its disk.
    const possible = new Set([committed.quorums, (history.undecided ?? committed).quorums]);
    for (const { disk, core } of servers) {
      for (const end of core === undefined ? [disk.last] : [disk.last, core.last]) {
        for (let found = history.at(end); compareZxid(found.zxid, committed.zxid) > 0; found = found.previous!) {
          possible.add(found.quorums);
        }
      }
    }
    const requested = this.#open().flatMap(({ change }) => change ?? []);
    return [
      ...possible,
      ...requested.map(({ voters, members }) => Quorums.of({ voters: [voters], members, removed: [], highestId: 0 })),
    ];
  }

  #open(): Request[] {
    for (const [ticket, { server, run }] of this.#pending) if (server.run !== run) this.#pending.delete(ticket);
    return [...this.#pending.values()];
  }

  #take(server: CoreServer, ticket: number, what: string, outcome: { kind: string; reason?: string }): Request {
    const request = this.#pending.get(ticket);
    if (request?.server !== server) throw new Violation('change-outcomes', `${what} ${ticket} has a second outcome`);
    this.#pending.delete(ticket);
    const result = `${what}:${outcome.reason ?? outcome.kind}`;
    this.#context.count(result);
    this.#context.trace.add(8, server.id, ticket);
    this.#context.trace.line(server.id, result);
    return request;
  }
}
