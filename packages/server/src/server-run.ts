import type { NodeStatus } from '@zkl/consensus';
import type { ResyncOptions } from './replica/resync.js';
import { composeServer, type ServerParts } from './compose-server.js';
import type { ServerEvents } from './server-events.js';
import { ServerError } from './base/server-error.js';
import { Conditions } from './metrics/conditions.js';
import type { Logger } from './base/logger.js';
import { formatAddress } from './options/members.js';
import type { ServerOptions } from './options/resolve-options.js';
import { isMisconfiguration } from './peer/peer-error.js';
import type { ServerDependencies } from './server-dependencies.js';

/** What a run asks of its server, and tells it. */
export interface RunEvents extends ServerEvents {
  /** It answers requests from now on. */
  readonly onServing: () => void;
}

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
  readonly #options: ServerOptions;
  readonly #logger: Logger;
  readonly #events: RunEvents;
  readonly #conditions: Conditions;
  #announced: { readonly serving: boolean; readonly role: string } = { serving: false, role: '' };
  /** Who led last, this server or another; undefined before anybody did. */
  #leader: number | undefined;
  #ended: Promise<void> | undefined;

  private constructor(options: ServerOptions, logger: Logger, parts: ServerParts, events: RunEvents) {
    this.parts = parts;
    this.#options = options;
    this.#logger = logger;
    this.#events = events;
    this.#conditions = new Conditions({
      logger,
      dataFolder: options.dataFolder,
      unreachable: () => parts.status().peers.flatMap(({ id, connected }) => (connected ? [] : [id])),
      refusing: () => refusing(options, parts.transport),
      withoutVotes: parts.withoutVotes,
    });
  }

  /** Opens the data folder and puts the parts together. Nothing runs yet. Rejects when the folder cannot be had. */
  static async compose(
    options: ServerOptions,
    logger: Logger,
    events: RunEvents,
    dependencies: ServerDependencies,
  ): Promise<ServerRun> {
    return new ServerRun(options, logger, await composeServer(options, logger, events, dependencies), events);
  }

  get conditions(): Conditions {
    return this.#conditions;
  }

  /** Reads the data, and begins to look for a leader. Resolves with what was found. */
  async start(): Promise<NodeStatus> {
    const { node, open } = this.parts;
    node.onStatus((status) => this.#onStatus(status));
    await node.start();
    this.#refuseHopelessDamage(node.status);
    open();
    // A leader may have sent more since the log was opened.
    return { ...node.status, lastLogged: node.recoveredEnd };
  }

  /** To be called when the start was told of: what comes of it is told from here on. */
  announce(): void {
    this.#onStatus(this.parts.node.status);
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
    const { node, view, answered, shutdown, close } = this.parts;
    view.stop();
    this.#conditions.stop();
    // Killed: clients first, so that nothing is answered that a killed process would not have answered.
    if (!graceful) await endConnections(0);
    // What this server has forwarded is answered only as long as it hears its leader.
    else await answered(graceMs);
    await node.stop({ graceful, timeoutMs: graceMs });
    shutdown();
    await endConnections(graceMs);
    await close();
  }

  /** Damage is repaired by the others. A server that has no others, or only damaged ones, must not pretend that what it lost never was. */
  #refuseHopelessDamage({ damage }: NodeStatus): void {
    if (damage === undefined) return;
    if (this.#options.members.size > 1) {
      this.#logger.warn(
        { event: 'log_damaged', damage },
        `something that was stored here is missing: this server does not vote until a leader has repaired it (${damage})`,
      );
      return;
    }
    throw new ServerError(
      'DAMAGE',
      `part of the log is unreadable, and there is no other server to repair it from: ${damage}. Look with: zkl-server inspect ${this.#options.dataFolder}`,
    );
  }

  #onStatus(status: NodeStatus): void {
    const { view, coordination, transport } = this.parts;
    coordination.onStatus(status);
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
      this.#logger.info({ event: role, epoch, leader, ...reason }, `is ${role}`);
    }
    if (serving && !before.serving) {
      this.#logger.info(
        { event: 'serving', role, epoch, leader, address: formatAddress(this.#events.ownAddress()) },
        'takes part in a quorum',
      );
      this.#events.onServing();
    } else if (!serving && before.serving) {
      this.#logger.warn({ event: 'not_serving', reason: lookingBecause, epoch }, 'takes part in no quorum');
    }
  }
}

/**
 * The servers that were reached at their last dial, and had a reason to have nothing to do with
 * this one.
 */
function refusing(
  { members, serverId }: ServerOptions,
  transport: ServerParts['transport'],
): { readonly id: number; readonly why: string }[] {
  return [...members.keys()].flatMap((id) => {
    const error = id === serverId ? undefined : transport.lastError(id);
    const isReason = error !== undefined && (isMisconfiguration(error.code) || error.code === 'WAITS_FOR_DATA');
    return isReason ? [{ id, why: error.message }] : [];
  });
}
