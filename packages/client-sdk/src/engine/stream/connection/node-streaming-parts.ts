import { ClientStreams } from '../../client-streams.js';
import { ConnectionPair } from '../../cluster/connection-pair.js';
import { attach } from './attach-stream.js';
import { exchangeOverStream } from './exchange-over-stream.js';
import { SharedWindow } from '../shared-send-window.js';
import { WatchProgress } from '../watches/watch-progress.js';

/**
 * The parts that only a client with sockets of its own needs. Its entry passes them in, so that
 * bundles for browsers omit them.
 */
export interface Streaming {
  readonly attach: typeof attach;
  readonly exchangeOverStream: typeof exchangeOverStream;
  readonly ClientStreams: typeof ClientStreams;
  readonly ConnectionPair: typeof ConnectionPair;
  readonly SharedWindow: typeof SharedWindow;
  readonly WatchProgress: typeof WatchProgress;
}

export const STREAMING: Streaming = {
  attach,
  exchangeOverStream,
  ClientStreams,
  ConnectionPair,
  SharedWindow,
  WatchProgress,
};
