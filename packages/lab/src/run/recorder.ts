import { endOf, type Block, type CommittedLost, type Message, type ServerId } from '@zkl/consensus';
import { isServingLeader, type Checker, type CoreServer, type NetworkObserver, type Link } from '@zkl/simulator/core';
import { describeChanges, type EventLine } from './describe-frame-changes.ts';
import { CLIENTS, countUntil, EMPTY_FRAME, leadersOf, linkKey, type Flight, type Frame } from './recorded-frame.ts';
import { AcknowledgedWrites } from './acknowledged-writes.ts';
import { NOBODY, stateOf, viewOf, type ServerView } from './server-view.ts';
import { letterOf, Writes, writesAfter } from './linked-log-blocks.ts';

/** How long a message takes between the clients and a server. */
export const CLIENT_UNITS = 55;
/** How long a message is shown on a connection that is cut. */
const BLOCKED_UNITS = 45;

type Look = Pick<Flight, 'shape' | 'label' | 'epoch'>;
const BEAT: Look = { shape: 'beat', label: '', epoch: 0 };
const TALK: Look = { shape: 'talk', label: '', epoch: 0 };

/** Records a run. It attaches to the simulator as a checker that never fails. */
export class Recorder implements Checker, NetworkObserver {
  readonly name = 'recorder';
  readonly writes = new Writes();
  readonly eventLog: EventLine[] = [];
  /** When each epoch's leader began to serve; epoch 0 marks a time without a leader. */
  readonly terms: { readonly at: number; readonly epoch: number }[] = [];
  readonly #now: () => number;
  readonly #frames: Frame[] = [];
  readonly #flights: Flight[] = [];
  readonly #acknowledged = new AcknowledgedWrites();
  readonly #touched = new Set<ServerId>();
  readonly #labels = new WeakMap<Uint8Array, string>();
  #cuts = EMPTY_FRAME.cuts;
  #letters = 0;
  #longestFlightUnits = CLIENT_UNITS;

  constructor(now: () => number) {
    this.#now = now;
  }

  frameAt(at: number): Frame {
    return this.#frames[Math.max(0, countUntil(this.#frames, at) - 1)]!;
  }

  flightsAt(at: number): Flight[] {
    const flights = this.#flights;
    const recent = flights.slice(countUntil(flights, at - this.#longestFlightUnits), countUntil(flights, at));
    return recent.filter(({ endsAt }) => endsAt > at);
  }

  /** Marks a server as possibly changed. Only such servers are inspected after an event. */
  readonly touch = ({ id }: CoreServer): void => void this.#touched.add(id);
  readonly onTurn = this.touch;
  readonly onDurable = this.touch;
  readonly onWiped = this.touch;

  onProposed(_: CoreServer, block: Block): void {
    this.writes.add(block, () => this.#labels.get(block.payload) ?? letterOf(this.#letters++));
  }

  onBackupRestored(server: CoreServer, block: Block): void {
    this.onProposed(server, block);
  }

  /** Records a client's write, and assigns its letter. */
  onRequest(to: ServerId, payload: Uint8Array): void {
    const label = letterOf(this.#letters++);
    this.#labels.set(payload, label);
    this.#fly([CLIENTS, to], { shape: 'write', label, epoch: 0 }, CLIENT_UNITS);
  }

  onSent(link: Link, message: Message, arrivesAt: number | undefined): void {
    const look = this.#lookOf(message);
    if (arrivesAt === undefined) this.#fly(link, look, BLOCKED_UNITS, true);
    else this.#fly(link, look, arrivesAt - this.#now());
  }

  onLinkChanged(link: Link, isBlocked: boolean): void {
    const cuts = new Set(this.#cuts);
    if (isBlocked) cuts.add(linkKey(...link));
    else cuts.delete(linkKey(...link));
    this.#cuts = cuts;
  }

  onCommittedLost({ kept, committed }: CommittedLost): void {
    this.#acknowledged.onDropped(writesAfter(this.writes.at(committed), this.writes.placeOf(kept)));
  }

  /** Records a frame, if the event has changed anything that is shown. */
  afterEvent(running: readonly CoreServer[], bugs: string): void {
    const before = this.#frames.at(-1) ?? EMPTY_FRAME;
    const servers = running.map((server, index) => this.#view(server, before.servers[index]));
    const cuts = this.#cuts;
    const { committed, lost } = this.#acknowledged;
    const isSame = cuts === before.cuts && bugs === before.bugs && lost === before.lost;
    if (isSame && servers.every((view, index) => view === before.servers[index])) return;
    const at = this.#now();
    const frame = { at, servers, cuts, committed, lost, bugs };
    if (before !== EMPTY_FRAME) this.eventLog.push(...describeChanges(before, frame));
    if (before.at === at) this.#frames.pop();
    this.#frames.push(frame);
    const epoch = leadersOf(frame).find(({ state }) => state === 'up')?.epoch ?? 0;
    if (epoch !== this.terms.at(-1)?.epoch) this.terms.push({ at, epoch });
  }

  #view(server: CoreServer, before: ServerView | undefined): ServerView {
    const { id } = server;
    if (!this.#touched.delete(id) && before?.state === stateOf(server)) return before;
    const view = viewOf(server, this.writes, before);
    const answered = isServingLeader(view) ? this.#acknowledged.observe(view).at(-1) : undefined;
    if (answered !== undefined) {
      this.#fly([id, CLIENTS], { shape: 'write', label: `${answered.label}✓`, epoch: view.epoch }, CLIENT_UNITS);
    }
    return view;
  }

  #fly([from, to]: Link, { shape, label, epoch }: Look, units: number, isBlocked = false): void {
    const at = this.#now();
    this.#longestFlightUnits = Math.max(this.#longestFlightUnits, units);
    this.#flights.push({ at, endsAt: at + units, from, to, isBlocked, shape, label, epoch });
  }

  #lookOf(message: Message): Look {
    switch (message.kind) {
      case 'append': {
        const block = message.blocks.at(-1);
        if (block === undefined) return BEAT;
        return { shape: 'write', label: this.writes.at(endOf(block))?.label ?? '', epoch: block.epoch };
      }
      case 'ack':
        return { shape: 'tick', label: '', epoch: message.zxid.epoch };
      case 'notification':
        if (message.state !== 'looking') return TALK;
        return { shape: 'vote', label: message.vote.leader === NOBODY ? '–' : String(message.vote.leader), epoch: 0 };
      case 'ping':
      case 'pong':
      case 'commit':
        return BEAT;
      default:
        return TALK;
    }
  }
}
