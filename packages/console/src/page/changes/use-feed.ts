import { effect } from '@preact/signals';
import type { WatchEvent } from '@zkl/client-sdk/web';
import { useEffect, useMemo, useState } from 'preact/hooks';
import { messageOf } from '../format.ts';
import { repeat } from '../app-shell/poll-while-visible.ts';
import { caller, client } from '../app-shell/connection.ts';
import { watchChanges, type WatchPosition } from '../tree/watch-changes.ts';
import { ChangeFeed, type FeedSnapshot } from './change-feed.ts';

const RENDER_MS = 250;
const RETRY_MS = 2_000;
/** A resumed watch first reports older changes, so the rates leave out its first second. */
const CATCH_UP_MS = 1_000;
const RECORDINGS_MAX = 10;
const REPLACED = "The cluster's data was replaced.";

export interface Feed extends FeedSnapshot {
  /** Why the watch has stopped. */
  readonly problem?: string | undefined;
}

/** The changes of some subtrees, and the position up to which each has been received. */
interface Recording {
  readonly feed: ChangeFeed;
  readonly positions: ReadonlyMap<string, WatchPosition>;
}

/** They outlive their view, so that Back finds its rows. The least recently shown one is first. */
const recordings = new Map<string, Recording>();

// The zxids of the old data mean nothing in the new data.
effect(() =>
  client.value.onHistory(() => {
    for (const { feed, positions } of recordings.values()) {
      feed.addGap(REPLACED, Date.now());
      for (const position of positions.values()) position.zxid = undefined;
    }
  }),
);

function openRecording(key: string, paths: readonly string[]): Recording {
  const recording = recordings.get(key) ?? {
    feed: new ChangeFeed(performance.now()),
    positions: new Map(paths.map((path) => [path, { zxid: undefined }])),
  };
  recording.feed.resetRates(performance.now());
  recordings.delete(key);
  recordings.set(key, recording);
  if (recordings.size > RECORDINGS_MAX) recordings.delete(recordings.keys().next().value!);
  return recording;
}

/**
 * Watches subtrees, and returns their most recent changes four times a second. After any
 * interruption, each watch resumes from its position.
 */
export function useFeed(paths: readonly string[], withValues: boolean): Feed {
  const key = [caller.value, ...paths].join('\n');
  const { feed, positions } = useMemo(() => openRecording(key, paths), [key]);
  const problems = useMemo(() => new Map<string, string>(), [key]);
  const [tick, setTick] = useState(0);
  useEffect(() => {
    let caughtUpAtMs = 0;
    const onEvent = (event: WatchEvent): void => {
      if (event.type !== 'reset') feed.add(event, Date.now());
      else if (event.reason === 'otherHistory') feed.addGap(REPLACED, Date.now());
      else feed.addGap('Changes are missing here, because this page fell behind.', Date.now());
    };
    const follow = ([path, position]: [string, WatchPosition]): (() => void) =>
      repeat(async (current, signal) => {
        if (position.zxid !== undefined) caughtUpAtMs = performance.now() + CATCH_UP_MS;
        problems.delete(path);
        const options = { scope: 'subtree', data: withValues, previousData: withValues, signal } as const;
        await watchChanges(current, path, options, onEvent, position).catch((error: unknown) => {
          problems.set(path, messageOf(error));
          if (position.zxid === undefined)
            feed.addGap('Changes may be missing here, because the watch failed.', Date.now());
        });
      }, RETRY_MS);
    const render = (): Promise<void> => {
      if (performance.now() < caughtUpAtMs) feed.resetRates(performance.now());
      setTick((previous) => previous + 1);
      return Promise.resolve();
    };
    const stops = [...Array.from(positions, follow), repeat(render, RENDER_MS)];
    return () => stops.forEach((stop) => stop());
  }, [feed, withValues]);
  return useMemo(() => ({ ...feed.snapshot(performance.now()), problem: [...problems.values()][0] }), [feed, tick]);
}
