import { ClientStreams } from '../../client-streams.ts';
import { ConnectionPair } from '../../cluster/connection-pair.ts';
import { AttachStream } from './attach-stream.ts';
import { exchangeOverStream } from './exchange-over-stream.ts';
import { SharedWindow } from '../shared-send-window.ts';
import { WatchProgress } from '../watches/watch-progress.ts';

/**
 * The parts that only a client with sockets of its own needs. Its entry passes them in, so that
 * bundles for browsers omit them.
 */
export const STREAMING = {
  AttachStream,
  exchangeOverStream,
  ClientStreams,
  ConnectionPair,
  SharedWindow,
  WatchProgress,
} as const;

export type Streaming = typeof STREAMING;
