import type { Block, LogWrite, MemberList } from '@zkl/consensus';
import { ZnodeStateMachine } from '@zkl/state-machine';
import { Random } from '@zkl/testing/virtual-time';
import { LEVEL_OF_MEMBERS } from '@zkl/wire';
import type { CommittedLog } from '../../shared/committed-log.ts';
import { restoredDisk, snapshotOf } from '../restored-disk.ts';
import type { WorldServer } from '../server.ts';
import type { WorldSettings } from '../settings.ts';
import { describeList, MemberLists } from '../member-list-tracker.ts';
import { Operator } from './operator.ts';
import type { MemberContext } from './context.ts';

type Given = Omit<MemberContext, 'random' | 'lists' | 'mayChange' | 'isScaled'> & {
  readonly committed: CommittedLog;
  /** Cuts the power of a server, and starts it again later. */
  interrupt(server: WorldServer): void;
};

/** Simulates the membership changes of a simulation, with a random number generator of its own. */
export class WorldMembers {
  readonly lists: MemberLists;
  readonly operator: Operator;
  readonly #given: Given;
  readonly #random: Random;
  /** The list that a restore wrote. It is in effect until the other members are promoted. */
  #restored: MemberList | undefined;

  constructor(given: Given) {
    const { settings, members, servers, committed } = given;
    this.#given = given;
    this.#random = new Random(settings.seed, 2_902);
    this.lists = new MemberLists(settings.servers, servers);
    this.operator = new Operator({
      ...given,
      random: this.#random,
      lists: this.lists,
      isScaled: members.actions.includes('scale'),
      mayChange: () => committed.level >= LEVEL_OF_MEMBERS && !this.#isRestoring,
    });
  }

  get #isRestoring(): boolean {
    return this.lists.committed === this.#restored;
  }

  /** Restores a backup on one initial member, if the simulation starts with that. */
  async prepare(): Promise<void> {
    const { settings, members, servers, committed } = this.#given;
    if (!members.isRestored) return;
    const origin = servers[this.#random.below(settings.servers)]!;
    for (const server of servers) if (server !== origin) server.damagedInRun = 0;
    this.#restored = await restoreBackup(origin, settings, committed, this.#random);
    if (this.#restored !== undefined) this.lists.history.push(this.#restored);
    this.#given.count('restore');
  }

  onWritten(server: WorldServer, write: LogWrite): void {
    const { members, committed } = this.#given;
    const { machines } = this.operator;
    const isNewList = this.lists.onWritten(write, committed.last);
    if (isNewList) machines.onListStored();
    const last = write.blocks.findLast(({ payload }) => payload.byteLength === 0);
    if (last !== undefined && last.members === undefined) machines.onTrial();
    if (isNewList && this.#random.chance(members.interruptRate)) this.#given.interrupt(server);
  }

  onCommitted(block: Block): void {
    const { trace } = this.#given;
    const before = this.lists.committed;
    if (block.members !== undefined && this.#isRestoring) this.#given.count('restore completed');
    this.lists.onCommitted(block);
    if (block.members === undefined) return;
    if (trace.isPrinted) trace.line(0, `committed: ${describeList(block.members)}`);
    this.#countChange(before, block.members);
    this.operator.onCommitted(block.members);
  }

  #countChange(before: MemberList, { members, voters, removed }: MemberList): void {
    const { count } = this.#given;
    count('member list');
    for (const { id, address } of members) {
      const old = before.members.find((member) => member.id === id);
      if (old === undefined) count(id > before.highestId ? 'member joined' : 'member returned');
      else if (old.address !== address) count('member moved');
    }
    for (const { id } of before.members) if (!members.some((member) => member.id === id)) count('member removed');
    if (voters.length === 1) return;
    count('voters changed');
    if (voters[0]!.some((id) => !voters[1]!.includes(id) && !removed.includes(id))) count('voter replaced');
  }
}

/**
 * Restores a backup of an empty tree on `origin`, and starts the committed log from it. Resolves
 * with the member list that the restore wrote, which a single server does not have.
 */
async function restoreBackup(
  origin: WorldServer,
  settings: WorldSettings,
  committed: CommittedLog,
  random: Random,
): Promise<MemberList | undefined> {
  const state = new ZnodeStateMachine({});
  const epoch = random.between(2, 1_000);
  const { disk, memberList } = await restoredDisk({ serverId: origin.id, state, epoch, settings, random });
  origin.disk.replace(disk);
  origin.storedId = origin.id;
  await committed.restore(snapshotOf({ chunks: state.snapshot() }));
  return memberList;
}
