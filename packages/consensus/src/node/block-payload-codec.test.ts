import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { joinOperations, splitOperations, takeRoomBefore } from './block-payload-codec.ts';

describe('a block payload', () => {
  it("a block's payload decodes to the writes it was built from, including empty ones", async () => {
    await fc.assert(
      fc.property(fc.array(fc.uint8Array({ maxLength: 300 })), (operations) => {
        const bytes = operations.reduce((sum, operation) => sum + operation.byteLength, 0);
        expect(splitOperations(joinOperations(operations, bytes))).toEqual(operations);
      }),
    );
  });

  it('is rejected if its length prefixes exceed its size', () => {
    const payload = joinOperations([new Uint8Array([1, 2, 3])], 3);
    expect(() => splitOperations(payload.subarray(0, 6))).toThrow(RangeError);
    expect(() => splitOperations(payload.subarray(0, 3))).toThrow(RangeError);
  });

  it('has space for a record header in front if it is large, which can be taken once', () => {
    const operation = new Uint8Array(100_000).fill(7);
    const payload = joinOperations([operation], operation.byteLength);
    const whole = takeRoomBefore(payload, 56);
    expect(whole?.buffer).toBe(payload.buffer);
    expect(whole?.byteOffset).toBe(payload.byteOffset - 56);
    expect(whole?.byteLength).toBe(payload.byteLength + 56);
    whole?.fill(1, 0, 56);
    expect(Buffer.compare(splitOperations(payload)[0]!, operation)).toBe(0);
    expect(takeRoomBefore(payload, 56)).toBeUndefined();
  });

  it('has no header space if it is small, copied or sliced, or if the header is too long', () => {
    const payload = joinOperations([new Uint8Array(100_000)], 100_000);
    expect(takeRoomBefore(payload.subarray(1), 56)).toBeUndefined();
    expect(takeRoomBefore(payload.subarray(0, 10), 56)).toBeUndefined();
    expect(takeRoomBefore(payload, 100)).toBeUndefined();
    expect(takeRoomBefore(payload.slice(), 56)).toBeUndefined();
    expect(takeRoomBefore(joinOperations([new Uint8Array(10)], 10), 56)).toBeUndefined();
  });
});
