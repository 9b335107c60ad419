import { Random, type EventQueue } from '@zkl/testing/virtual-time';
import type { Link } from './faults.ts';
import { UNITS_PER_TICK } from './ticks.ts';

/** Each link draws its bandwidth from `bytesPerTick`. */
export interface BandwidthSettings {
  readonly seed: number;
  readonly bytesPerTick: readonly number[];
}

/** Called for each part of a message. The last one ends at the message's size. */
export type OnPart = (start: number, end: number) => void;

/** The unsent messages of one direction of a connection. Emptying it discards them. */
export type SendQueue = { readonly bytes: number; sent: number; readonly onPart: OnPart }[];

/**
 * Limits the links in half of the seeds. Planted bugs name the seeds that find them, so a level on
 * which those are expensive to search passes its bugs, and their runs have no limits.
 */
export function drawBandwidths(
  seed: number,
  choices: readonly number[],
  plantedBugs: ReadonlySet<string> = new Set(),
): BandwidthSettings | undefined {
  const random = new Random(seed, 7_601);
  if (plantedBugs.size > 0 || random.chance(0.5)) return undefined;
  return { seed, bytesPerTick: Array.from({ length: 3 }, () => random.pick(choices)) };
}

/**
 * The bandwidths of a network's links. A large message leaves in parts, and later messages of its
 * connection wait behind it. The connections of one link take turns.
 */
export class Bandwidths {
  readonly #queue: EventQueue;
  readonly #links = new Map<number, { readonly bytesPerTick: number; freeAt: number }>();
  #bytesPerTickOf: ((link: Link) => number) | undefined;

  constructor(queue: EventQueue, settings: BandwidthSettings | undefined) {
    this.#queue = queue;
    this.limit(settings && ((link) => new Random(settings.seed, 1_000_000 + keyOf(link)).pick(settings.bytesPerTick)));
  }

  /** Replaces all limits. The function is called once for each link, and may return infinity. */
  limit(bytesPerTickOf: ((link: Link) => number) | undefined): void {
    this.#bytesPerTickOf = bytesPerTickOf;
    this.#links.clear();
  }

  send(link: Link, unsent: SendQueue, bytes: number, onPart: OnPart): void {
    if (unsent.length === 0 && (bytes === 0 || this.#bytesPerTickOf === undefined)) return onPart(0, bytes);
    if (unsent.push({ bytes, sent: 0, onPart }) === 1) this.#sendPart(link, unsent);
  }

  #sendPart(link: Link, unsent: SendQueue): void {
    const { now } = this.#queue;
    const state = this.#links.get(keyOf(link)) ?? { bytesPerTick: this.#bytesPerTickOf?.(link) ?? Infinity, freeAt: 0 };
    this.#links.set(keyOf(link), state);
    const message = unsent[0]!;
    const start = message.sent;
    message.sent = Math.min(message.bytes, start + Math.ceil(state.bytesPerTick));
    state.freeAt = Math.max(state.freeAt, now) + (UNITS_PER_TICK * (message.sent - start)) / state.bytesPerTick;
    this.#queue.after(Math.floor(state.freeAt - now), () => {
      if (unsent[0] !== message) return;
      message.onPart(start, message.sent);
      if (message.sent === message.bytes) unsent.shift();
      if (unsent.length > 0) this.#sendPart(link, unsent);
    });
  }
}

function keyOf([from, to]: Link): number {
  return from * 1_000 + to;
}
