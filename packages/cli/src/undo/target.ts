/**
 * Decides what a subtree is to be after `undo`. The application's data goes back in time. The
 * znodes of recipes never do, because an old fencing token admits a stale holder, and an old job
 * record or queue item repeats work. If such a znode was deleted, it returns with its last value.
 */
import { type Entry, isBelow, isSameData, parentOf, toAbsolute, type Tree } from '../transfer/entry.js';
import { Examples } from '../transfer/report.js';
import { findSkippedSequences } from '../transfer/sequences.js';
import type { Snapshot } from '../transfer/snapshot.js';
import { spooled } from '../transfer/spool.js';
import type { EarlierEntry, EarlierTree } from './earlier-tree.js';
import type { Deletion, RecentChanges } from './recent-changes.js';
import { isBareContainer, jobRecordOf, type Role, tokenOf } from './recipe-znodes.js';

/** The subtree that `undo` writes, and how it differs from the earlier state. */
export interface Target extends Tree {
  /** Znodes of the earlier state that are missing for another reason than a recipe's routine. */
  readonly notRestored: readonly string[];
  readonly notes: readonly string[];
}

/** All that is known about one path. */
interface Versions {
  /** Absolute. */
  readonly path: string;
  past?: EarlierEntry;
  now?: Entry;
  /** Those since the earlier state, oldest first. */
  readonly deletions: Deletion[];
}

type Fact = Entry & { readonly of: 'past' | 'now' | 'deletion' };

/** What becomes of a znode. Without `entry`, neither it nor a descendant can be written. */
interface Outcome {
  readonly entry?: Entry | undefined;
  /** It is in the target only if a descendant is. */
  readonly isOptional?: boolean;
}

/** Every zxid, and so every fencing token that a cluster issues, is above this. */
const ZXID_MIN = 2n ** 32n;

/** Merges the earlier state, the present one and the deletions in between. */
export async function targetOf(past: EarlierTree, present: Snapshot, recent: RecentChanges): Promise<Target> {
  const { root } = present;
  const rules = new Rules(past, present, recent);
  using facts = await spooled<Fact, Versions>(
    async (spool) => {
      for (const entry of past) {
        recent.recipes.observe(toAbsolute(root, entry.path), entry);
        spool.add({ ...entry, of: 'past' });
      }
      for (const entry of present) spool.add({ ...entry, of: 'now' });
      for (const deletion of recent.deletionsAfter(past.zxid)) spool.add({ ...deletion, of: 'deletion' });
    },
    (sorted) => byPath(root, sorted),
  );
  const tree = await spooled<Entry, Entry>(
    async (spool) => {
      /** The ancestors of the current path, outermost first. */
      const open: (Outcome & { readonly path: string; isAdded?: boolean })[] = [];
      for (const versions of facts) {
        const { path, now } = versions;
        while (open.length > 0 && !isBelow(path, open.at(-1)!.path)) open.pop();
        const outcome = rules.decide(versions, open.length === 0 || open.at(-1)!.entry !== undefined);
        open.push({ ...outcome, path });
        if (now?.ephemeral !== true && (outcome.entry === undefined || outcome.isOptional)) continue;
        for (const each of open) {
          if (each.entry === undefined || each.isAdded) continue;
          each.isAdded = true;
          spool.add(each.entry);
        }
      }
    },
    (entries) => entries,
  );
  return { ...tree, notRestored: rules.notRestored, notes: rules.notes() };
}

function* byPath(root: string, facts: Iterable<Fact>): Generator<Versions> {
  let versions: Versions | undefined;
  for (const fact of facts) {
    const path = toAbsolute(root, fact.path);
    if (versions?.path !== path) {
      if (versions !== undefined) yield versions;
      versions = { path, deletions: [] };
    }
    if (fact.of === 'deletion') versions.deletions.push(fact as Entry as Deletion);
    else versions[fact.of] = fact;
  }
  if (versions !== undefined) yield versions;
}

/** Decides about each path. It must be given all of them, in tree order. */
class Rules {
  readonly notRestored: string[] = [];
  readonly #fenced = new Examples();
  readonly #left = new Examples();
  readonly #counters = new Examples();
  readonly #quotas = new Examples();
  readonly #raisedTokens = new Examples();
  readonly #droppedRuns = new Examples();
  readonly #recent: RecentChanges;
  readonly #pastZxid: bigint;
  readonly #zxid: bigint;
  /** The change history lacks some of the changes since the earlier state. */
  readonly #hasGap: boolean;
  readonly #skippedSequences: ReadonlyMap<number, boolean>;
  /** The position of the current path among the present persistent znodes. */
  #position = -1;
  readonly #deletedJobs = new Set<string>();

  constructor(past: EarlierTree, present: Snapshot, recent: RecentChanges) {
    this.#recent = recent;
    this.#pastZxid = past.zxid;
    this.#zxid = present.zxid;
    this.#hasGap = recent.listing === undefined || recent.listing.rememberedAfter > past.zxid;
    this.#skippedSequences = findSkippedSequences(present);
  }

  decide(versions: Versions, canHaveParent: boolean): Outcome {
    const { path, past, now, deletions } = versions;
    if (now !== undefined && !now.ephemeral) this.#position += 1;
    const role = this.#recent.recipes.roleOf(path);
    if (now?.ephemeral || !canHaveParent) {
      if (past !== undefined && role !== 'sequential') this.notRestored.push(path);
      return {};
    }
    if (role === 'job' && deletions.length > 0) this.#deletedJobs.add(path);
    const outcome = role === undefined ? this.#ofApplication(versions) : this.#ofRecipe(role, versions);
    if (outcome.entry === undefined) return outcome;
    if (now === undefined && outcome.entry.hasQuota) this.#quotas.add(path);
    const sequence = deletions.reduce((max, each) => Math.max(max, each.sequence ?? 0), past?.sequence ?? 0);
    const { path: relative, data, container = false, ttlMs, hasAcl = false } = outcome.entry;
    return { ...outcome, entry: { path: relative, data, container, ttlMs, hasAcl, sequence: sequence || undefined } };
  }

  notes(): string[] {
    const note = (examples: Examples, noun: string, text: (what: string) => string): string[] =>
      examples.count === 0 ? [] : [text(examples.describe(noun))];
    return [
      ...note(this.#left, 'znode', (what) => `Kept the newer state of ${what} of jobs, queues or locks.`),
      ...note(
        this.#fenced,
        'fenced value',
        (what) => `Kept what a lock holder has last written to ${what}. To go back further, undo that znode alone.`,
      ),
      ...note(this.#counters, 'znode', (what) => `Kept ${what}, whose sequence counter a deletion would reset.`),
      ...note(
        this.#raisedTokens,
        'fencing token',
        (what) =>
          `The last value of ${what} is unknown, so the current zxid is stored. Holders must acquire their lock again.`,
      ),
      ...note(
        this.#droppedRuns,
        'job',
        (what) => `A run of ${what} was in progress at the deletion. It is not repeated.`,
      ),
      ...note(this.#quotas, 'quota', (what) => `Left out ${what}: see \`quota set\`.`),
    ];
  }

  #ofApplication(versions: Versions): Outcome {
    const { path, now, deletions } = versions;
    const past = versions.past && this.#withLastFencedValue(versions.past, versions);
    if (past !== undefined && !isBareContainer(past)) {
      // The cleanup would delete a container again, and its value with it.
      if (now === undefined) return { entry: { ...past, container: false } };
      return { entry: isSameData(past, now) ? now : past };
    }
    if (now === undefined) return { entry: past ?? deletions.findLast(isBareContainer), isOptional: true };
    if (isBareContainer(now)) return { entry: now };
    if (past !== undefined) return { entry: { ...now, data: past.data } };
    if (!this.#skippedSequences.has(this.#position)) return { entry: now, isOptional: true };
    this.#counters.add(path);
    return { entry: now };
  }

  /** What lock holders write is their progress, and going back would repeat their work. */
  #withLastFencedValue(past: Entry, { path, now }: Versions): Entry {
    if (!this.#recent.recipes.isFenced(path)) return past;
    const last = this.#recent.lastFencedSet(path, this.#pastZxid);
    if (last === undefined && !this.#hasGap) return past;
    // A holder may have written during the gap, so the oldest value after it counts as theirs.
    const next = last === undefined ? this.#recent.firstChangeAfter(path, this.#pastZxid) : last.replacedBy;
    const latest = next === undefined || next.type === 'created' ? now : { data: next.previousData };
    if (latest === undefined) return past;
    const entry = { ...past, data: latest.data };
    if (!isSameData(entry, past)) this.#fenced.add(path);
    return entry;
  }

  #ofRecipe(role: Role, versions: Versions): Outcome {
    const { path, past, now, deletions } = versions;
    if (role === 'token') return { entry: this.#token(versions) };
    if (now !== undefined) return { entry: this.#existing(role, versions, now) };
    const last = deletions.at(-1);
    if (past === undefined) {
      // Without a later pause, or a later record of `runOnce`, the job would run.
      const preventsRun = role === 'ttl' || role === 'jobChild';
      return preventsRun && last?.cause === 'bulk' ? { entry: last } : {};
    }
    if (past.isLostItem) return last === undefined ? { entry: past } : {};
    if (role === 'transient' || (role === 'ttl' && last?.cause === 'consumed')) return {};
    if (role === 'sequential' && deletions[0]?.cause === 'consumed') return {};
    if (role === 'ttl' && last === undefined) return { entry: past };
    // A parent that was deleted issues its numbers again, so the last znode may be another one.
    const isDisplaced = role === 'item' || (role === 'sequential' && deletions.length > 1 && !isSameData(past, last!));
    if (last !== undefined && !isDisplaced) {
      if (role === 'job') return { entry: this.#withoutRunInProgress(path, last) };
      if (last.cause === 'bulk' || this.#deletedJobs.has(parentOf(path))) return { entry: last };
      // An operator has resumed the job, or its runner has recorded that.
      if (role === 'jobChild') return {};
    }
    this.notRestored.push(path);
    // An empty value starts a new record.
    return role === 'job' ? { entry: { ...past, data: null }, isOptional: true } : {};
  }

  #existing(role: Role, { path, past, deletions }: Versions, now: Entry): Entry {
    if (past !== undefined && isSameData(past, now)) return now;
    if (past !== undefined && (role === 'item' || role === 'sequential')) {
      if (deletions.length === 0 && !this.#hasGap) return { ...now, data: past.data };
      if (deletions[0]?.cause !== 'consumed') this.notRestored.push(path);
    } else if (role !== 'transient') this.#left.add(path);
    return now;
  }

  /** The highest token, or a higher one if the last token that was stored is unknown. */
  #token({ path, past, now, deletions }: Versions): Entry | undefined {
    let highest: Entry | undefined;
    for (const version of [past, ...deletions, now]) {
      const token = tokenOf(version?.data);
      if (token !== undefined && token >= (tokenOf(highest?.data) ?? token)) highest = version;
    }
    // A leading 0 says that a higher token, which was copied from another cluster, is obsolete.
    if (highest === undefined || highest === now || /^0\d/.test(textOf(now))) {
      // The znode may be the application's own, and only look like a token.
      if (now !== undefined && !(past && isSameData(past, now))) this.#left.add(path);
      return now;
    }
    if (now === undefined && past === undefined && deletions.at(-1)?.cause !== 'bulk') return undefined;
    const token = tokenOf(highest.data)!;
    const isIssuedHere = token > ZXID_MIN && token <= this.#zxid && !textOf(highest).startsWith('+');
    if (!isIssuedHere || (highest === deletions.at(-1) && (!this.#hasGap || now === undefined))) return highest;
    this.#raisedTokens.add(path);
    return { ...highest, data: Buffer.from(`${textOf(highest).startsWith('0') ? '0' : ''}${this.#zxid}`) };
  }

  /** The next runner would take that run for one whose instance has died, and repeat it. */
  #withoutRunInProgress(path: string, job: Entry): Entry {
    const { current, ...record } = jobRecordOf(job.data) ?? {};
    if ((current as { readonly token?: string } | undefined)?.token === undefined) return job;
    this.#droppedRuns.add(path);
    return { ...job, data: Buffer.from(JSON.stringify(record)) };
  }
}

function textOf(entry: Entry | undefined): string {
  return Buffer.from(entry?.data ?? [])
    .toString()
    .trim();
}
