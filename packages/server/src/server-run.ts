import type { NodeStatus } from '@zkl/consensus';
import type { ResyncOptions } from './replica/resync.js';
import { composeServer, type ServerParts } from './compose-server.js';
import { ServerError } from './base/server-error.js';
import { Conditions } from './metrics/conditions.js';
import { formatAddress } from './options/members.js';
import { isMisconfiguration } from './peer/peer-error.js';
import type { Replica } from './replica/replica.js';
import type { ServerContext } from './server-context.js';

/** How a run is to end. */
export interface RunEnd {
  readonly graceful: boolean;
  readonly graceMs: number;
  /** Ends the connections of clients. */
  readonly endConnections: (graceMs: number) => Promise<void>;
}

/**
 * One run of a server's parts, from the opened data folder until it is free again. A server has one
 * run, unless it begins anew: then another one follows behind the same port.
 */
export class ServerRun {
  readonly parts: ServerParts;
  readonly #context: ServerContext;
  readonly #conditions: Conditions;
  #announced: { readonly serving: boolean; readonly role: string } = { serving: false, role: '' };
  /** Who led last, this server or another; undefined before anybody did. */
  #leader: number | undefined;
  #ended: Promise<void> | undefined;

  private constructor(context: ServerContext, parts: ServerParts) {
    this.parts = parts;
    this.#context = context;
    this.#conditions = new Conditions({
      logger: context.logger,
      dataFolder: context.options.dataFolder,
      unreachable: () => parts.status().peers.flatMap(({ id, connected }) => (connected ? [] : [id])),
      refusing: () => refusing(parts.replica),
      withoutVotes: () => parts.replica.identity.obstacle,
    });
  }

  /** Opens the data directory and builds the layers, without starting them. */
  static async compose(context: ServerContext): Promise<ServerRun> {
    return new ServerRun(context, await composeServer(context));
  }

  get conditions(): Conditions {
    return this.#conditions;
  }

  /** Reads the data, and begins to look for a leader. Resolves with what was found. */
  async start(): Promise<NodeStatus> {
    const { node, view } = this.parts.replica;
    node.onStatus((status) => this.#onStatus(status));
    await node.start();
    this.#refuseHopelessDamage(node.status);
    view.open();
    // A leader may have sent more since the log was opened.
    return { ...node.status, lastLogged: node.recoveredEnd };
  }

  /** To be called when the start was told of: what comes of it is told from here on. */
  announce(): void {
    this.#onStatus(this.parts.replica.node.status);
  }

  /** Notes what the next run is to find. Rejects, and has changed nothing, when the disk has no room for that. */
  async leaveNote({ reason, setAside, damage }: ResyncOptions): Promise<void> {
    const { logStore } = this.parts;
    if (setAside) {
      if (logStore.setAside === undefined) throw new Error('this log store cannot put its data aside');
      await logStore.setAside(reason, damage);
    } else if (damage !== undefined) {
      if (logStore.noteDamage === undefined) throw new Error('this log store cannot note damage');
      await logStore.noteDamage(damage);
    }
  }

  /** Resolves when the data folder is free. May be called again; the first call's manner counts. */
  end(how: RunEnd): Promise<void> {
    this.#ended ??= this.#end(how);
    return this.#ended;
  }

  async #end({ graceful, graceMs, endConnections }: RunEnd): Promise<void> {
    const { replica, coordination, api, close } = this.parts;
    const { node, view } = replica;
    view.stop();
    this.#conditions.stop();
    // Killed: clients first, so that nothing is answered that a killed process would not have answered.
    if (!graceful) await endConnections(0);
    // What this server has forwarded is answered only as long as it hears its leader.
    else await coordination.admission.whenEmpty(graceMs);
    await node.stop({ graceful, timeoutMs: graceMs });
    api.closeStreams();
    await endConnections(graceMs);
    await close();
  }

  /** Damage is repaired by the others. A server that has no others, or only damaged ones, must not pretend that what it lost never was. */
  #refuseHopelessDamage({ damage }: NodeStatus): void {
    if (damage === undefined) return;
    if (this.parts.replica.membership.members.size > 1) {
      this.#context.logger.warn(
        { event: 'log_damaged', damage },
        `something that was stored here is missing: this server does not vote until a leader has repaired it (${damage})`,
      );
      return;
    }
    throw new ServerError(
      'DAMAGE',
      `part of the log is unreadable, and there is no other server to repair it from: ${damage}. Look with: zkl-server inspect ${this.#context.options.dataFolder}`,
    );
  }

  #onStatus(status: NodeStatus): void {
    const { view, transport } = this.parts.replica;
    this.parts.coordination.onStatus(status);
    view.update(status);
    this.#conditions.onStatus(status);
    const { role, caughtUp: serving, epoch, leader, lookingBecause } = status;
    if (leader !== undefined && leader !== this.#leader) {
      if (this.#leader !== undefined) transport.abandonForwards(this.#leader);
      this.#leader = leader;
    }
    const before = this.#announced;
    this.#announced = { role, serving };
    if (role !== before.role) {
      const reason = role === 'looking' ? { reason: lookingBecause } : {};
      this.#context.logger.info({ event: role, epoch, leader, ...reason }, `is ${role}`);
    }
    if (serving && !before.serving) {
      this.#context.logger.info(
        { event: 'serving', role, epoch, leader, address: formatAddress(this.#context.ownAddress()) },
        'takes part in a quorum',
      );
      this.#context.onServing();
    } else if (!serving && before.serving) {
      this.#context.logger.warn({ event: 'not_serving', reason: lookingBecause, epoch }, 'takes part in no quorum');
    }
  }
}

/**
 * The servers that were reached at their last dial, and had a reason to have nothing to do with
 * this one.
 */
function refusing({ membership, transport }: Replica): { readonly id: number; readonly why: string }[] {
  return membership.peers.flatMap((id) => {
    const error = transport.lastError(id);
    const isReason = error !== undefined && (isMisconfiguration(error.code) || error.code === 'WAITS_FOR_DATA');
    return isReason ? [{ id, why: error.message }] : [];
  });
}
