import { connect, type Socket } from 'node:net';
import { create, toBinary, type DescMethod, type MessageInitShape } from '@bufbuild/protobuf';
import {
  CALL_GREETING,
  decodeCallEnd,
  decodePing,
  decodeSelect,
  encodeCallStart,
  FRAME_END,
  FRAME_GOING,
  FRAME_HEAD_BYTES,
  FRAME_MESSAGE,
  FRAME_PING,
  FRAME_PONG,
  FRAME_SELECT,
  FrameCutter,
  writeFrameHead,
  type CallEnd,
} from '@zkl/wire';
import { expect } from 'vitest';
import type { Cleanup } from '../support/cleanup.ts';
import { NEVER_MS, until } from '../support/until.ts';

export const pathOf = (method: DescMethod): string => `/${method.parent.typeName}/${method.name}`;

export function messageFrame(message: Uint8Array): Uint8Array {
  const frame = new Uint8Array(FRAME_HEAD_BYTES + message.byteLength);
  writeFrameHead(frame, FRAME_MESSAGE, message.byteLength);
  frame.set(message, FRAME_HEAD_BYTES);
  return frame;
}

/**
 * A low-level client of the direct protocol, with which a test can send arbitrary frames or bytes.
 */
export class RawClient {
  readonly socket: Socket;
  readonly messages: { readonly id: number; readonly bytes: Uint8Array }[] = [];
  readonly ends: CallEnd[] = [];
  readonly pongs: number[] = [];
  pings = 0;
  going = false;
  closed = false;
  #greeting = Buffer.alloc(0);
  #selected = 0;
  readonly #cutter = new FrameCutter(64 * 1024 * 1024);

  constructor(port: number, cleanup: Cleanup) {
    this.socket = connect({ port, host: '127.0.0.1' });
    cleanup.add(() => this.socket.destroy());
    this.socket.on('error', () => undefined);
    this.socket.on('close', () => (this.closed = true));
    this.socket.on('data', (chunk: Buffer) => this.#onData(chunk));
  }

  say(...frames: Uint8Array[]): void {
    this.socket.write(Buffer.concat(frames));
  }

  call<M extends DescMethod>(id: number, method: M, request: MessageInitShape<M['input']>): Uint8Array[] {
    const message = toBinary(method.input, create(method.input, request));
    return [encodeCallStart({ id, timeoutMs: NEVER_MS, path: pathOf(method) }), messageFrame(message)];
  }

  endOf(id: number): Promise<CallEnd> {
    return until(`the end of call ${id}`, () => this.ends.find((end) => end.id === id));
  }

  #onData(chunk: Buffer): void {
    let rest = chunk;
    if (this.#greeting.byteLength < CALL_GREETING.byteLength) {
      const missing = CALL_GREETING.byteLength - this.#greeting.byteLength;
      this.#greeting = Buffer.concat([this.#greeting, chunk.subarray(0, missing)]);
      rest = chunk.subarray(missing);
      expect(this.#greeting.equals(CALL_GREETING.subarray(0, this.#greeting.byteLength))).toBe(true);
    }
    this.#cutter.push(rest);
    while (this.#cutter.next()) this.#onFrame(this.#cutter.kind, this.#cutter.payload);
  }

  #onFrame(kind: number, payload: Uint8Array): void {
    if (kind === FRAME_MESSAGE) this.messages.push({ id: this.#selected, bytes: payload.slice() });
    else if (kind === FRAME_SELECT) this.#selected = decodeSelect(payload) ?? 0;
    else if (kind === FRAME_END) this.ends.push(decodeCallEnd(payload)!);
    else if (kind === FRAME_PONG) this.pongs.push(decodePing(payload)!);
    else if (kind === FRAME_PING) this.pings += 1;
    else if (kind === FRAME_GOING) this.going = true;
    else throw new Error(`the server says a frame of kind ${kind}`);
  }
}
