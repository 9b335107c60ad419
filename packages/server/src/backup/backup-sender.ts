import { randomUUID } from 'node:crypto';
import { formatZxid } from '@zkl/consensus';
import type { Logger } from '../base/logging/logger.ts';
import { rejected, type Failure } from '../base/errors/request-failure.ts';
import type { Page } from './backup-pages.ts';

/** A request for a page gets a response after this time, with no data if the page is not ready. */
const RESPONSE_MS = 250;
/**
 * A client that requests no page for this long loses its transfer if another client asks for a
 * backup.
 */
const YIELD_MS = 5_000;
/**
 * An idle transfer is always aborted after this time, because its open snapshot holds disk space.
 */
const IDLE_MS_MAX = 300_000;
/**
 * The transfer is aborted if one page takes longer: the disk may be hung, and another server can
 * send the backup.
 */
const PAGE_MS_MAX = 30_000;
/**
 * Sets the extra time allowed for taking a new snapshot first. It is a quarter of the lowest
 * configurable snapshot rate.
 */
const SNAPSHOT_BYTES_PER_MS = 1_000;

const NO_PAGE: Page = { data: new Uint8Array() };
const BUSY = rejected('THROTTLED', {
  message: 'This server is sending another backup.',
  hint: 'Try again when that backup has finished.',
});

interface Transfer {
  readonly id: string;
  readonly caller: string | undefined;
  readonly pages: AsyncGenerator<Page, void>;
  readonly timer: NodeJS.Timeout;
  /** Extra time that the first page may take, because a snapshot is taken first. */
  readonly snapshotMs: number;
  askedAtMs: number;
  /** How long the client has been waiting for the pending page. */
  waitedMs: number;
  offset: number;
  isAsked: boolean;
  coming: Promise<Page | Error> | undefined;
}

/**
 * Sends one backup at a time. The client pulls it page by page, so the server never buffers more
 * than one page.
 */
export class BackupSender {
  readonly #pagesOf: (isFresh: boolean) => Transfer['pages'];
  readonly #logger: Pick<Logger, 'info' | 'warn'>;
  #transfer: Transfer | undefined;
  #sentAtMs = 0;

  constructor(pagesOf: (isFresh: boolean) => AsyncGenerator<Page, void>, logger: Pick<Logger, 'info' | 'warn'>) {
    this.#pagesOf = pagesOf;
    this.#logger = logger;
  }

  /** When the last complete backup was sent, in milliseconds since 1970, or 0 if none was. */
  get sentAtMs(): number {
    return this.#sentAtMs;
  }

  /**
   * Starts a transfer, unless another is active.
   *
   * @param isFresh - Whether to take a new snapshot first.
   * @param dataBytes - The size of the state, which determines how long that snapshot may take.
   * @returns The id of the transfer.
   */
  begin(isFresh: boolean, caller: string | undefined, dataBytes = 0): string | Failure {
    const askedAtMs = performance.now();
    if (this.#transfer !== undefined && askedAtMs - this.#transfer.askedAtMs < YIELD_MS) return BUSY;
    const onIdle = (): void => this.giveUp('the client stopped requesting pages');
    onIdle();
    const id = randomUUID();
    const timer = setTimeout(onIdle, IDLE_MS_MAX).unref();
    const pages = this.#pagesOf(isFresh);
    const times = { askedAtMs, waitedMs: 0, snapshotMs: isFresh ? dataBytes / SNAPSHOT_BYTES_PER_MS : 0 };
    this.#transfer = { id, caller, pages, timer, ...times, offset: 0, isAsked: false, coming: undefined };
    return id;
  }

  /** Returns the page that starts at `offset`, or an empty page if the data is not ready yet. */
  async page(id: string, offset: number): Promise<Page | Failure> {
    const transfer = this.#transfer;
    if (transfer?.id !== id)
      return broken('the client was idle for too long, or the backup was started on another server');
    if (transfer.isAsked || offset !== transfer.offset) {
      return rejected('BAD_ARGUMENTS', {
        message: `Request one page at a time. The next page starts at offset ${transfer.offset}.`,
      });
    }
    const page = await awaitPage(transfer);
    if (this.#transfer !== transfer) return broken('it was cancelled, or the server is shutting down');
    if (Error.isError(page)) {
      this.giveUp(page.message);
      return broken(page.message);
    }
    transfer.offset += page.data.byteLength;
    if (page.end !== undefined) {
      const { caller, offset: bytes } = transfer;
      const zxid = formatZxid(page.end.head.zxid);
      this.#logger.info({ event: 'backup_sent', caller, bytes, zxid }, `sent a backup up to zxid ${zxid}`);
      this.#sentAtMs = Date.now();
      this.#end(transfer);
    }
    return page;
  }

  cancel(id: string): void {
    if (this.#transfer?.id === id) this.giveUp('the client cancelled it');
  }

  /** Aborts the current transfer, if there is one, and logs the reason. */
  giveUp(reason: string): void {
    if (this.#transfer === undefined) return;
    const { caller, offset: bytes } = this.#transfer;
    this.#logger.warn(
      { event: 'backup_given_up', caller, bytes },
      `a backup was aborted: ${reason}. The command tries another server: check whether it succeeded. If a snapshot or the log is damaged, restart this server`,
    );
    this.#end(this.#transfer);
  }

  #end({ timer, pages }: Transfer): void {
    this.#transfer = undefined;
    clearTimeout(timer);
    // Ending the generator closes the snapshot file. It was only read, so errors can be ignored.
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
  const late = new Promise<Page>((resolve) => (timer = setTimeout(resolve, RESPONSE_MS, NO_PAGE)));
  const page = await Promise.race([transfer.coming, late]);
  clearTimeout(timer);
  transfer.isAsked = false;
  if (page !== NO_PAGE) transfer.coming = undefined;
  transfer.waitedMs = page === NO_PAGE ? transfer.waitedMs + RESPONSE_MS : 0;
  if (transfer.waitedMs <= PAGE_MS_MAX + (transfer.offset === 0 ? transfer.snapshotMs : 0)) return page;
  return new Error(
    `no data was ready for ${Math.round(transfer.waitedMs / 1_000)} s, so the disk of this server may be hung`,
  );
}

function broken(reason: string): Failure {
  return rejected('NOT_SYNCED', {
    message: `The backup cannot continue: ${reason.replace(/\.$/, '')}.`,
    hint: 'Start the backup again.',
  });
}
