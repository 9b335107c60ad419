import { create, fromBinary, toBinary } from '@bufbuild/protobuf';
import { AttachRequestSchema, AttachResponseSchema, ExchangeRequestSchema, ResponseHeaderSchema } from '@zkl/protocol';
import { afterEach, expect, it, vi } from 'vitest';
import { rejected } from '../../base/errors/request-failure.ts';
import { TestCoordination } from '../../testing/test-coordination.ts';
import type { RpcStream, RpcStreamEvents } from '../rpc/rpc-stream.ts';
import { serveAttach, serveExchange } from './attach-rpc.ts';

const CONTEXT = { header: () => create(ResponseHeaderSchema), leaderId: 1, valueBytesMax: 1, writeBytesMax: 1 };
const HELLO = { hello: { layout: 1 } };
const ATTACH = toBinary(AttachRequestSchema, create(AttachRequestSchema, HELLO));
const EXCHANGE = toBinary(ExchangeRequestSchema, create(ExchangeRequestSchema, HELLO));

afterEach(() => void vi.useRealTimers());

it.each([false, true])(
  'Exchange offers creates with containers only at their level (reached: %s)',
  async (isReached) => {
    vi.useFakeTimers();
    const { streams } = new TestCoordination().become('leading').coordination;
    const levelGate = { refusal: () => (isReached ? undefined : rejected('UNIMPLEMENTED')), isUndecided: () => false };
    const isOffered = async (serve: typeof serveAttach, request: Uint8Array): Promise<boolean | undefined> => {
      const frames: Uint8Array[] = [];
      const open = (events: RpcStreamEvents): void => events.onMessage(request);
      const rpc = {
        writable: true,
        open,
        send: (frame: Uint8Array) => frames.push(frame),
        resume: vi.fn(),
        end: vi.fn(),
      };
      serve(rpc as unknown as RpcStream, { ...streams, levelGate }, CONTEXT, undefined);
      await vi.advanceTimersByTimeAsync(1);
      return fromBinary(AttachResponseSchema, frames[0]!.subarray(5)).welcome?.supportsCreateWithContainers;
    };
    expect([await isOffered(serveAttach, ATTACH), await isOffered(serveExchange, EXCHANGE)]).toEqual([true, isReached]);
  },
);
