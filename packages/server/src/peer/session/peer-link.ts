import type { Message } from '@zkl/consensus';
import type { SessionTouch } from '../messages/touch-codec.ts';
import {
  decodeForwardReplies,
  decodeForwards,
  type ForwardResponse,
  type ForwardRequest,
} from '../messages/forward-codec.ts';
import { FRAME } from '../frames/frame.ts';
import { FrameCursor } from '../frames/frame-cursor.ts';
import type { FrameSocket } from '../connection/frame-socket.ts';
import { decodeRefusal } from '../messages/handshake-codec.ts';
import { decodeMessage } from '../messages/message-codec.ts';
import { PeerError, peerErrorOf } from '../peer-error.ts';
import { decodeDigestMessage, type DigestMessage } from '../messages/digest-codec.ts';
import { decodeControlMessage, type ControlMessage } from '../messages/control-codec.ts';
import { decodeMoved, decodeTouch, decodeTouchAck, type TouchAck, type TouchBatch } from '../messages/touch-codec.ts';

/** A decoded frame from an incoming peer connection that is passed on to the rest of the server. */
export type LinkEvent =
  | { readonly kind: 'message'; readonly message: Message }
  | { readonly kind: 'forwards'; readonly requests: readonly ForwardRequest[] }
  | { readonly kind: 'answers'; readonly answers: readonly ForwardResponse[] }
  | { readonly kind: 'touch'; readonly touch: TouchBatch }
  | { readonly kind: 'touchAck'; readonly ack: TouchAck }
  | { readonly kind: 'moved'; readonly moved: readonly SessionTouch[] }
  | { readonly kind: 'dataLimit'; readonly bytes: number }
  | { readonly kind: 'digest'; readonly message: DigestMessage }
  | { readonly kind: 'control'; readonly message: ControlMessage | undefined };

/** A decoded frame that `PeerLink` handles itself: a ping, a pong or a refusal. */
type InternalFrame =
  | { readonly kind: 'linkPing'; readonly nonce: number }
  | { readonly kind: 'linkPong'; readonly nonce: number }
  | { readonly kind: 'refusal'; readonly error: PeerError };

/** The frames that the accepting side may send, besides those of `InternalFrame`. */
const OUT_OF_BAND_FRAMES: ReadonlySet<number> = new Set([
  FRAME.ping,
  FRAME.pong,
  FRAME.touch,
  FRAME.touchAck,
  FRAME.sessionMoved,
]);

/**
 * One of the two connections with a peer, after the handshake. It decodes frames and checks
 * liveness with pings. Messages flow in order from the dialling server to the accepting one. The
 * opposite direction is *out of band*: it carries only heartbeats, which thus wait for no data.
 */
export class PeerLink {
  readonly frames: FrameSocket;
  /** Identifies the peer's process: a random value that changes when the peer restarts. */
  readonly incarnation: string;
  readonly #silentIntervalsMax: number;
  #silentIntervals = 0;

  constructor(frames: FrameSocket, incarnation: string, silentIntervalsMax: number) {
    this.frames = frames;
    this.incarnation = incarnation;
    this.#silentIntervalsMax = silentIntervalsMax;
  }

  /** Starts reading frames. An outgoing connection receives only those that are out of band. */
  read(direction: 'incoming' | 'outgoing', onEvent: (event: LinkEvent) => void): void {
    this.frames.read((frame) => {
      let event: LinkEvent | InternalFrame;
      try {
        event = decodeFrame(frame, direction === 'incoming');
      } catch (error) {
        // Send a refusal, so that the peer can log why the connection is closed.
        this.frames.refuse(peerErrorOf(error, 'MALFORMED_FRAME'));
        return;
      }
      // Outside the `try`, so that a bug in a handler is not reported as a protocol error by the
      // peer.
      if (event.kind === 'linkPing') this.#write(FRAME.linkPong, event.nonce);
      else if (event.kind === 'refusal') this.frames.close(event.error);
      else if (event.kind !== 'linkPong') onEvent(event);
    });
  }

  /**
   * Called once per ping interval. Pings the peer, or closes the connection if nothing has arrived
   * for too many intervals. Intervals are counted instead of measuring time, so that a pause of
   * this process does not make the peer look dead.
   */
  tick(): void {
    this.#silentIntervals = this.frames.hasReceived ? 0 : this.#silentIntervals + 1;
    this.frames.hasReceived = false;
    if (this.#silentIntervals >= this.#silentIntervalsMax) {
      this.frames.close(
        new PeerError('LINK_SILENT', `nothing was received from the peer for ${this.#silentIntervals} ping intervals`),
      );
    } else {
      this.ping();
    }
  }

  ping(): void {
    // Any received byte shows that the peer is alive, so pongs are not matched to pings.
    this.#write(FRAME.linkPing, 0);
  }

  /** Pings the peer, and resolves with whether any data arrives from it within `timeoutMs`. */
  probe(timeoutMs: number): Promise<boolean> {
    if (this.frames.error !== undefined) return Promise.resolve(false);
    return new Promise((resolve) => {
      let finished = false;
      const finish = (alive: boolean): void => {
        if (finished) return;
        finished = true;
        clearTimeout(timer);
        unsubscribe();
        this.frames.onNextData(undefined);
        resolve(alive);
      };
      // If this process was paused, the response may be waiting in the socket. `setImmediate` lets
      // it be read before the probe fails.
      const timer = setTimeout(() => setImmediate(finish, false), timeoutMs);
      this.frames.onNextData(() => finish(true));
      const unsubscribe = this.frames.onClosed(() => finish(false));
      this.ping();
    });
  }

  #write(kind: number, nonce: number): void {
    const { writer } = this.frames;
    writer.open(kind, 4);
    writer.u32(nonce);
    writer.seal(0);
    this.frames.flushSoon();
  }
}

function decodeFrame(frame: Buffer, incoming: boolean): LinkEvent | InternalFrame {
  const cursor = new FrameCursor(frame);
  switch (cursor.kind) {
    case FRAME.linkPing:
    case FRAME.linkPong: {
      const nonce = cursor.u32();
      cursor.end();
      return { kind: cursor.kind === FRAME.linkPing ? 'linkPing' : 'linkPong', nonce };
    }
    case FRAME.refusal:
      return { kind: 'refusal', error: decodeRefusal(cursor) };
    default:
      return incoming ? decodeEvent(cursor) : decodeOutOfBand(cursor);
  }
}

function decodeOutOfBand(cursor: FrameCursor): LinkEvent {
  if (!OUT_OF_BAND_FRAMES.has(cursor.kind))
    throw cursor.fault('the accepting side of a peer connection may send only heartbeats and refusals');
  const event = decodeEvent(cursor);
  if (event.kind !== 'message' || (event.message.kind !== 'ping' && event.message.kind !== 'pong')) return event;
  return { kind: 'message', message: { ...event.message, isOutOfBand: true } };
}

function decodeEvent(cursor: FrameCursor): LinkEvent {
  switch (cursor.kind) {
    case FRAME.forward:
      return { kind: 'forwards', requests: decodeForwards(cursor) };
    case FRAME.forwardReply:
      return { kind: 'answers', answers: decodeForwardReplies(cursor) };
    case FRAME.touch:
      return { kind: 'touch', touch: decodeTouch(cursor) };
    case FRAME.touchAck:
      return { kind: 'touchAck', ack: decodeTouchAck(cursor) };
    case FRAME.sessionMoved:
      return { kind: 'moved', moved: decodeMoved(cursor) };
    case FRAME.dataLimit: {
      const bytes = cursor.u53();
      cursor.end();
      return { kind: 'dataLimit', bytes };
    }
    case FRAME.stateMark:
    case FRAME.stateMarkAnswer:
    case FRAME.resync:
      return { kind: 'digest', message: decodeDigestMessage(cursor) };
    case FRAME.control:
      return { kind: 'control', message: decodeControlMessage(cursor) };
    default: {
      const message = decodeMessage(cursor);
      if (message === undefined) throw cursor.fault('this kind is not valid on a connection for peer messages');
      return { kind: 'message', message };
    }
  }
}
