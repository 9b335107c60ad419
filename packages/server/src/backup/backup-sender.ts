import { randomUUID } from 'node:crypto';
import { formatZxid } from '@zkl/consensus';
import type { Logger } from '../base/logger.js';
import { rejected, type Failure } from '../base/failure.js';
import type { Page } from './backup-pages.js';

/** A call is answered after so long, also without a page. */
const ANSWER_MS = 250;
/** A reader that is silent for so long loses its place to the next who asks. */
const YIELD_MS = 5_000;
/** And after so long in any case: its open snapshot keeps room on the disk. */
const SILENT_MS_MAX = 300_000;
/** A page that takes longer is given up: the disk may hang, and another server can do the work. */
const PAGE_MS_MAX = 30_000;
/** A fresh snapshot adds the time that the data take at a quarter of the slowest pace. */
const SNAPSHOT_BYTES_PER_MS = 1_000;

const NO_PAGE: Page = { data: new Uint8Array() };
const BUSY = rejected('THROTTLED', {
  message: 'This server is sending another backup.',
  hint: 'Try again when that has ended.',
});

interface Transfer {
  readonly id: string;
  readonly caller: string | undefined;
  readonly pages: AsyncGenerator<Page, void>;
  readonly timer: NodeJS.Timeout;
  /** How much longer than the others the first page may take. */
  readonly snapshotMs: number;
  askedAtMs: number;
  /** For how long the reader has waited for the page that is coming. */
  waitedMs: number;
  offset: number;
  isAsked: boolean;
  coming: Promise<Page | Error> | undefined;
}

/** Hands out one backup at a time. The reader asks for each page, so nothing piles up here. */
export class BackupSender {
  readonly #pagesOf: (isFresh: boolean) => Transfer['pages'];
  readonly #logger: Pick<Logger, 'info' | 'warn'>;
  #transfer: Transfer | undefined;
  #sentAtMs = 0;

  constructor(pagesOf: (isFresh: boolean) => AsyncGenerator<Page, void>, logger: Pick<Logger, 'info' | 'warn'>) {
    this.#pagesOf = pagesOf;
    this.#logger = logger;
  }

  /** When the last page of a backup was sent, in milliseconds since 1970; 0 for never. */
  get sentAtMs(): number {
    return this.#sentAtMs;
  }

  /**
   * @param dataBytes - The size of the state.
   * @returns The id of the transfer.
   */
  begin(isFresh: boolean, caller: string | undefined, dataBytes = 0): string | Failure {
    const askedAtMs = performance.now();
    if (this.#transfer !== undefined && askedAtMs - this.#transfer.askedAtMs < YIELD_MS) return BUSY;
    const onSilence = (): void => this.giveUp('its reader fell silent');
    onSilence();
    const id = randomUUID();
    const timer = setTimeout(onSilence, SILENT_MS_MAX).unref();
    const pages = this.#pagesOf(isFresh);
    const times = { askedAtMs, waitedMs: 0, snapshotMs: isFresh ? dataBytes / SNAPSHOT_BYTES_PER_MS : 0 };
    this.#transfer = { id, caller, pages, timer, ...times, offset: 0, isAsked: false, coming: undefined };
    return id;
  }

  /** The page that begins at `offset`. It is empty while the bytes are not ready. */
  async page(id: string, offset: number): Promise<Page | Failure> {
    const transfer = this.#transfer;
    if (transfer?.id !== id) return broken('its reader was silent for too long, or it was begun elsewhere');
    if (transfer.isAsked || offset !== transfer.offset) {
      return rejected('BAD_ARGUMENTS', { message: `Ask for one page at a time. The next is at ${transfer.offset}.` });
    }
    const page = await awaitPage(transfer);
    if (this.#transfer !== transfer) return broken('it was cancelled, or the server stops');
    if (page instanceof Error) {
      this.giveUp(page.message);
      return broken(page.message);
    }
    transfer.offset += page.data.byteLength;
    if (page.end !== undefined) {
      const { caller, offset: bytes } = transfer;
      const zxid = formatZxid(page.end.head.zxid);
      this.#logger.info({ event: 'backup_sent', caller, bytes, zxid }, `has sent a backup up to ${zxid}`);
      this.#sentAtMs = Date.now();
      this.#end(transfer);
    }
    return page;
  }

  cancel(id: string): void {
    if (this.#transfer?.id === id) this.giveUp('its reader cancelled it');
  }

  /** Ends the transfer, if there is one. */
  giveUp(reason: string): void {
    if (this.#transfer === undefined) return;
    const { caller, offset: bytes } = this.#transfer;
    this.#logger.warn({ event: 'backup_given_up', caller, bytes }, `a backup was given up: ${reason}`);
    this.#end(this.#transfer);
  }

  #end({ timer, pages }: Transfer): void {
    this.#transfer = undefined;
    clearTimeout(timer);
    // This closes a file that was only read.
    pages.return().catch(() => undefined);
  }
}

async function awaitPage(transfer: Transfer): Promise<Page | Error> {
  transfer.isAsked = true;
  transfer.askedAtMs = performance.now();
  transfer.timer.refresh();
  transfer.coming ??= transfer.pages.next().then(
    ({ value }) => value as Page,
    (error: unknown) => error as Error,
  );
  let timer: NodeJS.Timeout | undefined;
  const late = new Promise<Page>((resolve) => (timer = setTimeout(resolve, ANSWER_MS, NO_PAGE)));
  const page = await Promise.race([transfer.coming, late]);
  clearTimeout(timer);
  transfer.isAsked = false;
  if (page !== NO_PAGE) transfer.coming = undefined;
  transfer.waitedMs = page === NO_PAGE ? transfer.waitedMs + ANSWER_MS : 0;
  if (transfer.waitedMs <= PAGE_MS_MAX + (transfer.offset === 0 ? transfer.snapshotMs : 0)) return page;
  return new Error(`no bytes were ready for ${Math.round(transfer.waitedMs / 1_000)} s, so the disk here may hang`);
}

function broken(reason: string): Failure {
  return rejected('NOT_SYNCED', {
    message: `The backup cannot go on: ${reason.replace(/\.$/, '')}.`,
    hint: 'Begin it again.',
  });
}
