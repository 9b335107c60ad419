import { hasForgotten, type ServerId } from '@zkl/consensus';
import type { CoreDisk } from '../disk.ts';
import type { CoreServer } from '../server.ts';
import type { MemberContext } from './context.ts';

/** Copies disks, and restarts servers from those copies after they have become stale. */
export class StaleCopies {
  readonly #context: MemberContext;
  readonly #copies = new Map<ServerId, { readonly disk: CoreDisk; readonly voters: readonly ServerId[] }>();

  constructor(context: MemberContext) {
    this.#context = context;
  }

  /**
   * Either copies the server's disk, or restarts the server from its last copy and returns true. It
   * restarts only while a running peer remembers more than the copy has, because nothing else can
   * detect a copy. The handshake with that peer marks the log as damaged.
   */
  inject(victim: CoreServer, canLose: () => boolean): boolean {
    const { servers, settings, random } = this.#context;
    const copy = this.#copies.get(victim.id);
    if (copy === undefined || random.chance(0.1)) {
      const { disk, config } = victim;
      if (disk.accepted > 0) this.#copies.set(victim.id, { disk: disk.copy(), voters: config.voters });
      return false;
    }
    const found = copy.disk.recover();
    const witnesses = servers.filter(({ core }) => {
      const remembered = core?.remembered(victim.id);
      return remembered !== undefined && hasForgotten(found, remembered);
    });
    if (witnesses.length === 0 || !canLose()) return false;
    const listed = found.memberLists?.at(-1)?.list.members.map(({ id }) => id) ?? copy.voters;
    const asksAll = !settings.plantedBugs.has('stale-copy-asks-own-list');
    victim.revertDisk(copy.disk);
    victim.config.voters = copy.voters;
    victim.disk.damaged ||= asksAll || witnesses.some(({ id }) => listed.includes(id));
    victim.start();
    return true;
  }
}
