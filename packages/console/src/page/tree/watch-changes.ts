import { effect, signal, untracked } from '@preact/signals';
import type { Client, WatchEvent, WatchOptions } from '@zkl/client-sdk/web';
import { updateMode } from '../app-shell/poll-while-visible.ts';

/**
 * A page that must not hold a connection opens its watches for a part of each period. The client
 * keeps its request for one more second, so the connection is free for half of the period.
 */
const POLL_PERIOD_MS = 3_000;
const POLL_OPEN_MS = 500;

/** All watches share one connection, so they are opened and closed together. */
const areWatchesOpen = signal(false);
effect(() => {
  areWatchesOpen.value = updateMode.value === 'stream';
  if (updateMode.value !== 'poll') return undefined;
  let timer: ReturnType<typeof setTimeout>;
  const toggle = (isOpen: boolean): void => {
    areWatchesOpen.value = isOpen;
    timer = setTimeout(toggle, isOpen ? POLL_OPEN_MS : POLL_PERIOD_MS - POLL_OPEN_MS, !isOpen);
  };
  toggle(true);
  return () => clearTimeout(timer);
});

/** The zxid up to which a watch has reported all changes; undefined before it has started. */
export interface WatchPosition {
  zxid: bigint | undefined;
}

/**
 * A watch that follows the page's update mode, and resumes from its position after each pause.
 * Missed changes are reported as a `reset` without a snapshot, which could have 64 MiB.
 *
 * @param position - Is updated whenever the watch closes, so that another call can resume from it.
 */
export function watchChanges(
  client: Client,
  path: string,
  { signal: stop, ...options }: WatchOptions & { readonly signal: AbortSignal },
  onEvent: (event: WatchEvent) => void,
  position: WatchPosition = { zxid: options.from },
): Promise<void> {
  let dispose: (() => void) | undefined;
  return new Promise<void>((resolve, reject) => {
    if (stop.aborted) return resolve();
    stop.addEventListener('abort', () => resolve());
    const open = (): (() => void) => {
      const watch = client.watch(path, { ...options, from: position.zxid, reportGaps: true });
      let isOpen = true;
      watch
        .forEach((event) => {
          if (isOpen && !stop.aborted) onEvent(event);
        })
        .catch(reject);
      // `forEach` reports the errors that end the watch.
      watch.ready().then(
        (zxid) => (position.zxid ??= zxid),
        () => undefined,
      );
      return () => {
        isOpen = false;
        if (watch.zxid > 0n) position.zxid = watch.zxid;
        watch.close();
      };
    };
    dispose = effect(() => (areWatchesOpen.value ? untracked(open) : undefined));
  }).finally(() => dispose?.());
}
