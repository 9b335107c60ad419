import type { EpochMark, LogRead, LogStore, LogWrite, RecoveredLog, SnapshotReader, Zxid } from '@zkl/consensus';

export interface LogStoreEvents {
  onOpened(recovered: RecoveredLog): void;
  onWrite(write: LogWrite): void;
  onWritten(write: LogWrite): void;
  onInstalling(zxid: Zxid): void;
  onInstalled(zxid: Zxid): void;
  onSnapshotSaved(zxid: Zxid): void;
  /** The store is setting its data aside, so the next start will find none. */
  onSetAside?(): void;
  /** The data directory gets a newer format, which earlier releases refuse. */
  onFormatRaised?(format: number): void;
}

type Chunks = Iterable<Uint8Array> | AsyncIterable<Uint8Array>;

/** Wraps a log store, and reports its operations and their results to the simulation. */
export class WatchedLogStore implements LogStore {
  readonly #store: Required<LogStore>;
  readonly #events: LogStoreEvents;
  readonly #plantedBugs: ReadonlySet<string>;
  #previous: Promise<void> = Promise.resolve();

  constructor(store: Required<LogStore>, events: LogStoreEvents, plantedBugs: ReadonlySet<string>) {
    this.#store = store;
    this.#events = events;
    this.#plantedBugs = plantedBugs;
  }

  async open(): Promise<RecoveredLog> {
    const recovered = await this.#store.open();
    const isForgetful = this.#plantedBugs.has('store-takes-damage-for-torn-tail');
    const reported = isForgetful ? { ...recovered, damage: undefined } : recovered;
    this.#events.onOpened(reported);
    return reported;
  }

  async write(write: LogWrite): Promise<void> {
    this.#events.onWrite(write);
    if (this.#plantedBugs.has('store-acknowledges-before-sync')) {
      this.#previous = this.#previous.then(() => this.#store.write(write)).catch(() => undefined);
    } else if (this.#plantedBugs.has('store-drops-hard-state')) {
      await this.#store.write({ ...write, hardState: undefined });
    } else await this.#store.write(write);
    this.#events.onWritten(write);
  }

  read(after: Zxid, maxBytes: number): Promise<LogRead> {
    return this.#store.read(after, maxBytes);
  }

  async saveSnapshot(zxid: Zxid, chunks: Chunks): Promise<void> {
    await this.#store.saveSnapshot(zxid, chunks);
    this.#events.onSnapshotSaved(zxid);
  }

  openSnapshot(): Promise<SnapshotReader | undefined> {
    return this.#store.openSnapshot();
  }

  async installSnapshot(zxid: Zxid, chunks: AsyncIterable<Uint8Array>): Promise<void> {
    this.#events.onInstalling(zxid);
    await this.#store.installSnapshot(zxid, chunks);
    this.#events.onInstalled(zxid);
  }

  get storesMemberLists(): boolean {
    return this.#store.storesMemberLists;
  }

  get failure(): Error | undefined {
    return this.#store.failure;
  }

  get epochMarks(): readonly EpochMark[] {
    return this.#store.epochMarks;
  }

  get notes(): ReadonlyMap<string, string> {
    return this.#store.notes;
  }

  note(changes: Readonly<Record<string, string | undefined>>): Promise<void> {
    return this.#store.note(changes);
  }

  get format(): number {
    return this.#store.format;
  }

  async raiseFormat(format: number): Promise<void> {
    // Report first, because the new format may reach the disk even if the process dies meanwhile.
    this.#events.onFormatRaised?.(format);
    await this.#store.raiseFormat(format);
  }

  noteDamage(reason: string): Promise<void> {
    return this.#store.noteDamage(reason);
  }

  async setAside(reason: string, damage?: string): Promise<void> {
    this.#events.onSetAside?.();
    await this.#store.setAside(reason, damage);
  }

  get bytesSinceSnapshot(): number {
    return this.#store.bytesSinceSnapshot;
  }

  get sizeBytes(): number {
    return this.#store.sizeBytes;
  }

  close(): Promise<void> {
    return this.#store.close();
  }
}
