import { create } from '@bufbuild/protobuf';
import { formatZxid, type Zxid } from '@zkl/consensus';
import {
  ClientsState,
  ServerClientsSchema,
  SessionInfoSchema,
  type MemberReport,
  type ServerClients,
  type SessionInfo,
} from '@zkl/protocol';
import { outcomeUnknown, rejected, type Failure } from '../../base/errors/request-failure.ts';
import type { Logger } from '../../base/logging/logger.ts';
import { zxidFromBigint, zxidToBigint } from '../../base/zxid-codec.ts';
import { PeerQueries, QUERY_TIMEOUT_MS, type PeerQuery, type PeerResponse } from '../../peer/peer-queries.ts';
import type { Replica } from '../../replica/replica.ts';
import type { SessionExpirer } from '../session/session-expirer.ts';
import type { Attachments } from '../stream/attachments.ts';
import type { OwnerUsage } from './owner-usage.ts';
import { RecentActivity } from './recent-activity.ts';
import { WaitReports } from './wait-reports.ts';

/** How long a report waits for a member that is paused or overloaded. */
export const REPORT_WAIT_MS = 300;
/** The owners that one server reports. */
const OWNERS_MAX = 200;
const NO_RESPONSE = outcomeUnknown(
  'OUTCOME_UNKNOWN',
  true,
  'The leader did not respond, so the session may or may not end. Repeat the call.',
);

/** Collects what only single servers know: their status, their clients, and session deadlines. */
export class Inspection {
  readonly activity: RecentActivity;
  readonly waitReports = new WaitReports();
  /** Set by the API layer, which knows the server's whole status. */
  report: (() => Promise<MemberReport>) | undefined;
  /** Set by the API layer too. The busiest owners come first. */
  usage: () => readonly OwnerUsage[] = () => [];
  readonly #replica: Replica;
  readonly #expirer: SessionExpirer;
  readonly #attachments: Attachments;
  readonly #logger: Logger;
  readonly #hasCallers: boolean;
  readonly #queries: PeerQueries;

  constructor(
    replica: Replica,
    expirer: SessionExpirer,
    attachments: Attachments,
    logger: Logger,
    hasCallers: boolean,
  ) {
    this.#hasCallers = hasCallers;
    this.#logger = logger;
    this.#replica = replica;
    this.#expirer = expirer;
    this.#attachments = attachments;
    this.#queries = new PeerQueries(replica.transport, (query) => this.#respondWithReport(query));
    this.activity = new RecentActivity(replica);
    replica.digested.observe(this.activity);
    replica.node.onStatus((status) => this.activity.onStatus(status));
  }

  /** Returns the responses of this server and of the members that respond in time. */
  async queryAll(query: PeerQuery): Promise<PeerResponse[]> {
    const peers = this.#replica.levels.members.filter(({ connected }) => connected);
    const responses = await Promise.all([
      this.#respondWithReport(query),
      ...peers.map(({ id }) => this.#queries.send(id, query, REPORT_WAIT_MS)),
    ]);
    return responses.flatMap((response) => response ?? []);
  }

  /**
   * The locks that each holder waits for, by its fencing token, if its session reports that. Until
   * the server with its stream responds, any session may be such a one, and so waits for nothing.
   */
  async waitsOf(holders: readonly { sessionId: bigint; czxid: bigint }[]): Promise<Map<bigint, string[]>> {
    if (holders.length === 0) return new Map();
    const sessionIds = [...new Set(holders.map(({ sessionId }) => sessionId))];
    const responses = await this.queryAll({ sessionIds, holderTokens: holders.map(({ czxid }) => czxid) });
    const isComplete = responses.length > this.#replica.levels.members.filter(({ connected }) => connected).length;
    const sessions = responses.flatMap((response) => response.sessions);
    const idsWith = (flag: 'reportsWaits' | 'connected'): Set<bigint> =>
      new Set(sessions.flatMap(({ sessionId, client }) => (client?.[flag] === true ? sessionId : [])));
    const [reporting, connected] = [idsWith('reportsWaits'), idsWith('connected')];
    const waits = Map.groupBy(
      responses.flatMap((response) => response.waits),
      ({ token }) => token,
    );
    const found = new Map<bigint, string[]>();
    for (const { sessionId, czxid } of holders) {
      if (!reporting.has(sessionId) && (isComplete || connected.has(sessionId))) continue;
      const own = waits.get(czxid)?.filter((wait) => wait.sessionId === sessionId);
      found.set(czxid, [...new Set(own?.map(({ path }) => path))]);
    }
    return found;
  }

  /** Returns the owners of each member, or why they are missing. */
  listClients(): Promise<ServerClients[]> {
    const { levels, membership } = this.#replica;
    const ask = async ({ id, connected }: (typeof levels.members)[number]): Promise<ServerClients> => {
      if (id === membership.selfId) return this.#ownClients();
      const response = connected && (await this.#queries.send(id, { clients: true }, QUERY_TIMEOUT_MS / 2));
      return (
        (response ? response.clients : undefined) ??
        create(ServerClientsSchema, { serverId: id, state: ClientsState.NO_RESPONSE })
      );
    };
    return Promise.all(levels.allMembers.map(ask));
  }

  #ownClients(): ServerClients {
    const all = this.usage();
    const state = all.length > OWNERS_MAX ? ClientsState.PARTIAL : ClientsState.COMPLETE;
    const serverId = this.#replica.membership.selfId;
    return create(ServerClientsSchema, { serverId, state, clients: all.slice(0, OWNERS_MAX) });
  }

  /**
   * Makes the leader reject the session's heartbeats, so that it expires after its timeout. A new
   * leader does not know of this: repeat the call until a linearizable read finds no session.
   *
   * @returns The session's deadline, and whether it was already ending before this call.
   */
  async endSession(session: Zxid): Promise<SessionInfo | Failure> {
    const { view, levels, membership } = this.#replica;
    const query = { sessionIds: [zxidToBigint(session)], end: true };
    const leader = levels.allMembers.find(({ id }) => id === view.leaderId);
    if (leader?.connected !== true) return rejected('NO_LEADER');
    const response =
      leader.id === membership.selfId
        ? this.#respond(query)
        : await this.#queries.send(leader.id, query, QUERY_TIMEOUT_MS);
    if (response === undefined) return NO_RESPONSE;
    return response.sessions.find(({ expiresInMs }) => expiresInMs !== undefined) ?? rejected('NO_LEADER');
  }

  async #logEnding(id: Zxid, expiresInMs: number): Promise<void> {
    let client: { caller: string; address: string } | undefined = this.#attachments.clients.get(id);
    if (client === undefined && this.#hasCallers) {
      const responses = await this.queryAll({ sessionIds: [zxidToBigint(id)] });
      client = responses.flatMap(({ sessions }) => sessions).find((info) => info.client)?.client;
    }
    const [session, caller, address] = [formatZxid(id), client?.caller || undefined, client?.address];
    const fields = { event: 'session_ending', session, expiresInMs, caller, address };
    this.#logger.info(fields, 'rejecting the heartbeats of a session on request, so that it expires');
  }

  #respondWithReport(query: PeerQuery): PeerResponse | Promise<PeerResponse> {
    const response = this.#respond(query);
    if (query.report !== true || this.report === undefined) return response;
    return this.report().then((report) => ({ ...response, report }));
  }

  #respond({ sessionIds = [], holderTokens = [], end, clients }: PeerQuery): PeerResponse {
    const serverId = this.#replica.membership.selfId;
    const sessions = sessionIds.flatMap((sessionId) => {
      const session = zxidFromBigint(sessionId);
      const deadline = end === true ? this.#expirer.endAtDeadline(session) : this.#expirer.deadlineOf(session);
      const known = this.#attachments.clients.get(session);
      if (end === true && deadline?.ending === false) void this.#logEnding(session, deadline.expiresInMs);
      const connected = this.#attachments.has(session);
      const client = known && { ...known, serverId, connected, attachment: BigInt(known.attachment) };
      return (client ?? deadline)
        ? [
            create(SessionInfoSchema, {
              sessionId,
              ...deadline,
              ...(client && { client, isLease: client.isLease ?? false }),
            }),
          ]
        : [];
    });
    const waits = this.waitReports.find(sessionIds, holderTokens);
    if (clients === true) return { sessions, waits, clients: this.#ownClients() };
    return { sessions, waits };
  }
}
