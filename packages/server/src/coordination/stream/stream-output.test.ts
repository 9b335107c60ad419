import { expect, it } from 'vitest';
import { DeliveryQueue } from '../watch/delivery-queue.ts';
import { STREAM_LIMITS } from './stream-limits.ts';
import { StreamOutput, type StreamOutputEvents, type StreamPort } from './stream-output.ts';

const outputOf = (step: () => void): StreamOutput =>
  new StreamOutput({ step } as unknown as StreamPort, STREAM_LIMITS, new DeliveryQueue(), {} as StreamOutputEvents);

it('sends and releases its buffer once if the port closes the stream inside step', () => {
  let steps = 0;
  const output = outputOf(() => {
    if (++steps === 1) output.end();
  });
  output.replies.u8(1);
  output.flush();
  const [first, second] = [0, 1].map(() => outputOf(() => undefined).replies);
  expect(first).not.toBe(second);
  expect(steps).toBe(1);
});
