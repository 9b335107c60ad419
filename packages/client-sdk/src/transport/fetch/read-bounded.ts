/** The body of a response exceeded the size limit. */
export class ReplyTooLarge extends Error {}

/** Reads the whole body of a response. @throws {@link ReplyTooLarge} if it exceeds `bytesMax`. */
export async function readBounded(response: Response, bytesMax: number): Promise<Uint8Array> {
  if (response.body === null) return new Uint8Array(0);
  const reader = (response.body as ReadableStream<Uint8Array>).getReader();
  const chunks: Uint8Array[] = [];
  let byteLength = 0;
  for (;;) {
    const { done, value } = await reader.read();
    if (done) break;
    byteLength += value.byteLength;
    if (byteLength > bytesMax) {
      // Not awaited, because a hostile server could delay the cancellation indefinitely.
      void reader.cancel().catch(() => undefined);
      throw new ReplyTooLarge(`The reply is larger than ${bytesMax} bytes`);
    }
    chunks.push(value);
  }
  const whole = new Uint8Array(byteLength);
  let offset = 0;
  for (const chunk of chunks) {
    whole.set(chunk, offset);
    offset += chunk.byteLength;
  }
  return whole;
}
