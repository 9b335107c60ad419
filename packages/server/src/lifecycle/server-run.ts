import { LEADERSHIP_TRANSFER, type NodeStatus } from '@zkl/consensus';
import type { ResyncOptions } from '../replica/resync.ts';
import { composeServer, type ServerParts } from '../compose/compose-server.ts';
import { ServerError } from '../base/errors/server-error.ts';
import { Conditions } from '../metrics/log-health-warnings.ts';
import { formatAddress } from '../options/parse-member-addresses.ts';
import { isMisconfiguration } from '../peer/peer-error.ts';
import type { Replica } from '../replica/replica.ts';
import type { ServerContext } from '../compose/server-context.ts';

/** How to stop a run. */
export interface RunEnd {
  readonly graceful: boolean;
  readonly graceMs: number;
  /** Closes the client connections, giving their requests up to `graceMs` to finish. */
  readonly endConnections: (graceMs: number) => Promise<void>;
}

/**
 * One run of the server's layers, from opening the data directory to closing it. A server normally
 * has a single run; a resync replaces it with a new one behind the same port.
 */
export class ServerRun {
  readonly parts: ServerParts;
  readonly conditions: Conditions;
  readonly #context: ServerContext;
  #announced: { readonly serving: boolean; readonly role: string } = { serving: false, role: '' };
  /** The most recent leader, which may be this server. Undefined until the first election ends. */
  #leader: number | undefined;
  #ended: Promise<void> | undefined;

  private constructor(context: ServerContext, parts: ServerParts) {
    this.parts = parts;
    this.#context = context;
    this.conditions = new Conditions({
      logger: context.logger,
      dataFolder: context.options.dataFolder,
      unreachable: () => parts.status().peers.flatMap(({ id, connected }) => (connected ? [] : [id])),
      refusing: () => refusing(parts.replica),
      withoutVotes: () => parts.replica.identity.obstacle,
      softQuotasExceeded: () => parts.replica.state.softQuotasExceeded(),
      checkAcls: () => parts.status().aclsUnprotected,
    });
  }

  /** Opens the data directory and builds the layers, without starting them. */
  static async compose(context: ServerContext): Promise<ServerRun> {
    return new ServerRun(context, await composeServer(context));
  }

  /** Recovers the log and starts looking for a leader. Resolves with the status after recovery. */
  async start(): Promise<NodeStatus> {
    const { node, view, members } = this.parts.replica;
    node.onStatus((status) => this.#onStatus(status));
    await node.start();
    if (!node.isTakingPart) throw new Error('the server was stopped while it was recovering its log');
    this.#refuseHopelessDamage(node.status);
    if (this.#ended === undefined) this.parts.replica.protections.start();
    view.open();
    this.#watchBarred(view.barred !== undefined);
    if (this.#ended === undefined) members.own.start();
    // Report where the recovered log ended, since a leader may already have appended to it.
    return { ...node.status, lastLogged: node.recoveredEnd };
  }

  /** Logs the current role. Called after the `listening` event, to keep the log in order. */
  announce(): void {
    this.#onStatus(this.parts.replica.node.status);
  }

  /**
   * Records in the data directory that the next run must discard or repair its data. If the disk is
   * full, rejects and changes nothing.
   */
  async writeResyncMarker({ reason, setAside, damage }: ResyncOptions): Promise<void> {
    const { logStore } = this.parts;
    if (setAside) {
      if (logStore.setAside === undefined) throw new Error('cannot resync: this log store cannot move its data aside');
      await logStore.setAside(reason, damage);
    } else if (damage !== undefined) {
      if (logStore.noteDamage === undefined)
        throw new Error('cannot resync: this log store cannot mark its data as damaged');
      await logStore.noteDamage(damage);
    }
  }

  /**
   * Stops the run, and resolves when the data directory is unlocked. Only the first call has an
   * effect.
   */
  end(how: RunEnd): Promise<void> {
    this.#ended ??= this.#end(how);
    return this.#ended;
  }

  async #end({ graceful, graceMs, endConnections }: RunEnd): Promise<void> {
    const { replica, coordination, api, close } = this.parts;
    const { node, view, members } = replica;
    view.stop();
    members.own.stop();
    replica.identity.stop();
    replica.protections.stop();
    members.requests.stop();
    this.conditions.stop();
    // To act like a killed process, close the client connections before anything can be answered.
    if (!graceful) await endConnections(0);
    // Forwarded writes need the leader's response, so let them finish before the node stops.
    else await coordination.admission.whenEmpty(graceMs);
    await node.stop({ graceful, timeoutMs: graceMs });
    api.closeStreams();
    await endConnections(graceMs);
    await close();
  }

  /**
   * A leader repairs a damaged log. The only voter has no peer to repair it, and must fail rather
   * than serve as if the lost writes had never happened. With `existing` and a peer secret it
   * waits instead, because the cluster may have members that its log no longer shows.
   */
  #refuseHopelessDamage({ damage }: NodeStatus): void {
    if (damage === undefined) return;
    const { membership, identity } = this.parts.replica;
    const { options, logger } = this.#context;
    const hasPeers = membership.voters.join() !== String(membership.selfId) || identity.isListBehind;
    if (hasPeers || (options.initialClusterState === 'existing' && options.acceptsNewMembers)) {
      const advice = hasPeers
        ? '. Do not stop any other server until then, and check the disk'
        : '. If the cluster has no other voter, stop this one and run "zkl-server restore"';
      logger.warn(
        { event: 'log_damaged', damage },
        `stored data is missing or damaged: this server does not vote until a leader has repaired its log (${damage})${advice}`,
      );
      return;
    }
    throw new ServerError(
      'DAMAGE',
      `part of the log is unreadable, and there is no other server to repair it from: ${damage}. Run "zkl-server restore" with a backup, or with this directory to keep its readable part. For details, run: zkl-server inspect ${options.dataFolder}`,
    );
  }

  /** A server can start to serve clients without any change of its role. */
  #watchBarred(wasBarred: boolean): void {
    const { view } = this.parts.replica;
    view.onChange(() => {
      const isBarred = view.barred !== undefined;
      this.#watchBarred(isBarred);
      if (wasBarred !== isBarred) queueMicrotask(() => view.ending || this.announce());
    });
  }

  #onStatus(status: NodeStatus): void {
    const { logger } = this.#context;
    const { view, transport, members } = this.parts.replica;
    this.parts.coordination.onStatus(status);
    view.update(status);
    this.conditions.onStatus(status);
    const { role, caughtUp, epoch, leader, lookingBecause } = status;
    const serving = caughtUp && status.withdrawn === undefined && !members.own.isWithheld && view.barred === undefined;
    if (leader !== undefined && leader !== this.#leader) {
      if (this.#leader !== undefined) transport.abandonForwards(this.#leader);
      this.#leader = leader;
    }
    const before = this.#announced;
    this.#announced = { role, serving };
    if (role !== before.role) {
      const reason = role === 'looking' ? { reason: lookingBecause } : {};
      logger.info({ event: role, epoch, leader, ...reason }, `this server is ${role}`);
    }
    if (serving && !before.serving) {
      const address = formatAddress(this.#context.ownAddress());
      logger.info({ event: 'serving', role, epoch, leader, address }, 'joined a quorum; serving clients');
      this.#context.onServing();
    } else if (!caughtUp && before.serving && !view.stopping) {
      const message = `not serving clients: ${lookingBecause}`;
      const fields = { event: 'not_serving', reason: lookingBecause, epoch };
      if (lookingBecause === LEADERSHIP_TRANSFER) logger.info(fields, message);
      else logger.warn(fields, message);
    }
  }
}

/**
 * The peers whose last handshake failed because of a configuration mismatch or missing data, as
 * opposed to peers that are unreachable.
 */
function refusing({ membership, transport }: Replica): { readonly id: number; readonly why: string }[] {
  return membership.peers.flatMap((id) => {
    const error = transport.lastError(id);
    const isReason = error !== undefined && (isMisconfiguration(error.code) || error.code === 'WAITS_FOR_DATA');
    return isReason ? [{ id, why: error.message }] : [];
  });
}
