import { expect } from 'vitest';
import { type Block, endOf } from '../core/block.ts';
import { compareZxid, type Zxid, ZXID_ZERO } from '../core/zxid.ts';
import type { HardState } from '../node/ports.ts';
import { type ComparableBlock, comparableBlock, digest, pattern, sampleMemberList } from './log-samples.ts';
import { type StoreFixture } from './log-store-fixture.ts';
import { generator } from './log-store-model.ts';

const ODD_VALUES: readonly unknown[] = [0, -1, 1.5, NaN, 2 ** 32, 70_000, '1', null];
const NOT_BYTES: readonly unknown[] = ['text', [1, 2], new Uint16Array([300]), new ArrayBuffer(3), undefined];
const NUMBER_FIELDS = [
  'epoch',
  'leader',
  'firstCounter',
  'count',
  'prevEpoch',
  'prevCounter',
  'committedEpoch',
  'committedCounter',
  'timeMs',
] as const;

/**
 * Makes seeded random calls, valid or not, and overwrites every buffer that it passes or receives.
 * It does not know which values are invalid: a doubtful call must either be refused with the
 * field's name and change nothing, or be returned unchanged, also after a restart.
 */
export class MisuseRun {
  readonly #fixture: StoreFixture;
  readonly #random: (below: number) => number;
  #base: Zxid = ZXID_ZERO;
  #log: { readonly end: Zxid; readonly block: ComparableBlock }[] = [];
  #snapshots: { readonly zxid: Zxid; readonly state: string }[] = [];
  #hardState: HardState = { acceptedEpoch: 0, currentEpoch: 0 };
  #note: unknown;
  #previous: Block | undefined;

  constructor(seed: number, fixture: StoreFixture) {
    this.#fixture = fixture;
    this.#random = generator(seed);
  }

  async run(): Promise<void> {
    const calls: (() => Promise<void>)[] = [
      () => this.#append(),
      () => this.#append(),
      () => this.#appendDoubtful(),
      () => this.#appendDoubtful(),
      () => this.#truncate(),
      () => this.#promise(),
      () => this.#snapshot('saveSnapshot'),
      () => this.#snapshot(this.#random(3) === 0 ? 'installSnapshot' : 'saveSnapshot'),
      () => this.#changeMetadata(),
      () => this.#reopen(),
    ];
    for (let step = 0; step < 80; step += 1) {
      this.#fixture.maker.goOnFrom(this.#last);
      await this.#pick(calls)();
      await this.#compare();
    }
    await this.#reopen();
    await this.#compare();
  }

  get #last(): Zxid {
    return this.#log.at(-1)?.end ?? this.#base;
  }

  #pick<T>(values: readonly T[]): T {
    return values[this.#random(values.length)] as T;
  }

  #nextBlock(): Block {
    const block = this.#fixture.maker.next({ count: 1 + this.#random(3), payloadBytes: 3 + this.#random(6000) });
    // A block that is made by spreading an earlier one carries that block's cached record.
    return { ...block, payload: Buffer.from(block.payload), record: this.#previous?.record };
  }

  async #append(): Promise<void> {
    const block = this.#nextBlock();
    this.#log.push(entryOf(block));
    const written = this.#fixture.append(block);
    block.payload.fill(0);
    await written;
  }

  async #appendDoubtful(): Promise<void> {
    const field = this.#pick([...NUMBER_FIELDS, 'payload', 'members']);
    const values = field === 'members' ? [sampleMemberList(2), {}] : field === 'payload' ? NOT_BYTES : ODD_VALUES;
    const blocks = [this.#nextBlock(), { ...this.#nextBlock(), [field]: this.#pick(values) }];
    if (await isAccepted(this.#fixture.append(...blocks), field)) this.#log.push(...blocks.map(entryOf));
  }

  async #truncate(): Promise<void> {
    const end = this.#pick([this.#base, ...this.#log.map((entry) => entry.end)]);
    const truncateTo = { ...end, counter: this.#pick([end.counter, end.counter, end.counter + 1, NaN]) };
    if (!(await isAccepted(this.#fixture.store.write({ truncateTo, blocks: [] }), 'truncateTo'))) return;
    this.#log = this.#log.filter((entry) => compareZxid(entry.end, truncateTo) <= 0);
    expect(this.#last).toEqual(truncateTo);
    const left = this.#snapshots.filter(({ zxid }) => compareZxid(zxid, truncateTo) <= 0);
    if (left.length === this.#snapshots.length) return;
    // A store need not keep older snapshots. Without one, it must still have the whole log.
    this.#snapshots = (await this.#fixture.readSnapshot()) === undefined ? [] : left;
  }

  async #promise(): Promise<void> {
    const field = this.#pick(['acceptedEpoch', 'currentEpoch']);
    const wanted = { ...this.#hardState, [field]: this.#pick(ODD_VALUES) };
    const hardState = { ...wanted };
    const written = this.#fixture.store.write({ blocks: [], hardState });
    hardState.currentEpoch = 99;
    if (await isAccepted(written, field)) this.#hardState = wanted;
  }

  async #snapshot(method: 'saveSnapshot' | 'installSnapshot'): Promise<void> {
    const save = (zxid: Zxid, parts: readonly unknown[]): Promise<void> =>
      this.#fixture.store[method](zxid, throughOneBuffer(parts));
    const last = this.#last;
    const parts = [10, 100, 5000].map((bytesMax) => pattern(this.#random(bytesMax), this.#random(255)));
    const dice = this.#random(8);
    if (dice === 0) return expect(save(last, [...parts, this.#pick(NOT_BYTES)])).rejects.toThrow('chunks');
    if (dice === 1) return expect(save({ ...last, counter: -0.5 }, parts)).rejects.toThrow('zxid.counter');
    if (dice === 2) return expect(save(last, [Buffer.from('zkl member list\n')])).rejects.toThrow('member list');
    const zxid = dice === 3 ? (this.#log.at(-3)?.end ?? last) : last;
    const passed = { ...zxid };
    const saved = save(passed, parts);
    passed.counter += 7;
    if (zxid === last) await saved;
    else if (!(await isAccepted(saved, 'zxid'))) return;
    if (method === 'installSnapshot') [this.#base, this.#log, this.#snapshots] = [zxid, [], []];
    this.#snapshots.push({ zxid, state: digest(Buffer.concat(parts)) });
  }

  async #changeMetadata(): Promise<void> {
    const { store } = this.#fixture;
    const value = this.#pick(['plain', ' é ', '', 'two\nlines', '\ud800', 5, null, undefined]);
    if (store.note && (await isAccepted(store.note({ owner: value as string }), 'owner'))) this.#note = value;
    if (store.raiseFormat) await isAccepted(store.raiseFormat(this.#pick([2, ...ODD_VALUES]) as number), 'format');
  }

  async #reopen(): Promise<void> {
    const { format } = this.#fixture.store;
    expect(await this.#fixture.reopen()).toMatchObject({
      hardState: this.#hardState,
      lastZxid: this.#last,
      snapshotZxid: this.#snapshots.at(-1)?.zxid,
      damage: undefined,
    });
    expect(this.#fixture.store.format).toBe(format);
  }

  async #compare(): Promise<void> {
    const { store } = this.#fixture;
    const snapshot = this.#snapshots.at(-1);
    const from = snapshot?.zxid ?? ZXID_ZERO;
    const expected = this.#log.filter(({ end }) => compareZxid(end, from) > 0).map(({ block }) => block);
    expect(await this.#fixture.readAll(from)).toEqual(expected);
    expect(await this.#fixture.readSnapshot()).toEqual(snapshot);
    expect(store.notes?.get('owner')).toBe(this.#note);
    const read = await store.read(this.#log.at(-2)?.end ?? from, 1);
    this.#previous = read.kind === 'blocks' ? read.blocks[0] : undefined;
    this.#previous?.payload.fill(0);
  }
}

function entryOf(block: Block): { end: Zxid; block: ComparableBlock } {
  return { end: endOf(block), block: comparableBlock(block) };
}

async function isAccepted(call: Promise<void>, field: string): Promise<boolean> {
  try {
    await call;
    return true;
  } catch (error) {
    expect(String(error)).toContain(field);
    return false;
  }
}

/** Yields the parts as views of one Buffer, whose `slice` does not copy. */
async function* throughOneBuffer(parts: readonly unknown[]): AsyncGenerator<Uint8Array> {
  const buffer = Buffer.alloc(5000);
  for (const part of parts) {
    if (part instanceof Uint8Array) buffer.set(part);
    yield await Promise.resolve(part instanceof Uint8Array ? buffer.subarray(0, part.length) : (part as Uint8Array));
    buffer.fill(0);
  }
}
