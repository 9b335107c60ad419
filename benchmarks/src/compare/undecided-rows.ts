import { pageLines, type PageLine } from './report/page-lines.ts';
import {
  bestOfPeers,
  includesOne,
  isHigherBetter,
  ratioToEarlier,
  ratioToPeers,
  verdictOf,
  type Results,
  type Spread,
} from './results.ts';
import { PEERS, type SystemName } from './systems/system.ts';

/** Runs of the same code have differed by almost this factor. */
const CLOSE_FACTOR = 1.5;
/** Most rows are the same in two commits, so a smaller difference gets no additional rounds. */
const CHANGED_FACTOR = 1.1;
/** Of two equal systems, a given one wins this many rounds in one run of 32. */
const DECIDING_ROUNDS = 5;

/** The systems that must measure these rows again; none if the rows are decided. */
export function systemsToRepeat(results: Results, rows: readonly string[]): SystemName[] {
  const lines = pageLines(results).filter(({ row }) => rows.includes(row));
  const others: SystemName[] = [];
  if (lines.some((line) => mayHaveChanged(results, line))) others.push('earlier');
  if (lines.some((line) => isCloseToPeers(results, line))) {
    // A round yields a ratio for every line, so it needs the better peer of each.
    others.push(...PEERS.filter((peer) => lines.some((line) => wasEverBetterPeer(results, line, peer))));
  }
  return others.length === 0 ? [] : ['zkl', ...others];
}

function isCloseToPeers(results: Results, { row, metric }: PageLine): boolean {
  const ratio = ratioToPeers(results, row, metric);
  if (ratio === undefined || isDecided(ratio)) return false;
  return factorOf(ratio) < CLOSE_FACTOR || includesOne(ratio);
}

function mayHaveChanged(results: Results, { row, metric }: PageLine): boolean {
  const ratio = ratioToEarlier(results, row, metric);
  if (ratio === undefined || isDecided(ratio)) return false;
  const gain = isHigherBetter(metric) ? ratio.median : 1 / ratio.median;
  return verdictOf(ratio, metric) === 'worse' || (factorOf(ratio) > CHANGED_FACTOR && gain < CLOSE_FACTOR);
}

function wasEverBetterPeer({ rounds }: Results, { row, metric }: PageLine, peer: SystemName): boolean {
  return rounds.some((round) => {
    const figure = round[row]?.[peer]?.[metric];
    return figure !== undefined && figure === bestOfPeers(round, row, metric);
  });
}

function isDecided(ratio: Spread): boolean {
  return ratio.count >= DECIDING_ROUNDS && !includesOne(ratio);
}

function factorOf({ median }: Spread): number {
  return Math.max(median, 1 / median);
}
