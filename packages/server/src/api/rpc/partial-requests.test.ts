import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { PartialRequests, type PartialRequest } from './partial-requests.ts';

const FREE = 16 * 1024;

beforeEach(() => void vi.useFakeTimers({ toFake: ['setTimeout', 'performance'] }));
afterEach(() => void vi.useRealTimers());

describe('requests on their way', () => {
  it('make room, the oldest first, when they hold too much; small ones never', () => {
    const requests = new PartialRequests({ bytesMax: 1_000, timeoutMs: 1_000 });
    const reported: string[] = [];
    const partialRequests = ['small', 'oldest', 'old', 'new'].map((name) =>
      requests.begin((why) => reported.push(`${name} ${why}`)),
    );
    partialRequests[0]!.hold(FREE);
    partialRequests[1]!.hold(FREE + 500);
    partialRequests[2]!.hold(FREE + 500);
    expect(reported).toEqual([]);
    partialRequests[3]!.hold(FREE + 1);
    expect(reported).toEqual(['oldest THROTTLED']);
    expect(requests).toMatchObject({ bytes: 501, size: 3 });
    for (const partialRequest of partialRequests) partialRequest.end();
    expect(requests).toMatchObject({ bytes: 0, size: 0 });
  });

  it('all arrive, if they share a slow link and start again when they are refused', () => {
    const requests = new PartialRequests({ bytesMax: 32_000, timeoutMs: 60_000 });
    const uploads = new Set<{ request: PartialRequest; bytes: number }>();
    const start = (): void => {
      const upload = { request: requests.begin(() => uploads.delete(upload)), bytes: 0 };
      uploads.add(upload);
    };
    let left = 120;
    for (let round = 0; round < 200; round++) {
      while (uploads.size < left) start();
      vi.advanceTimersByTime(500);
      for (const upload of uploads) {
        upload.request.hold(FREE + (upload.bytes += 50));
        expect(requests.bytes).toBeLessThanOrEqual(32_000);
        if (upload.bytes < 1_000 || !uploads.delete(upload)) continue;
        upload.request.end();
        left -= 1;
      }
    }
    expect(left).toBe(0);
  });

  it('keep their place only while they are arriving', () => {
    const requests = new PartialRequests({ bytesMax: 1_000, timeoutMs: 60_000 });
    const reported: string[] = [];
    const [arriving, stalled, large] = ['arriving', 'stalled', 'large'].map((name) =>
      requests.begin(() => reported.push(name)),
    );
    stalled!.hold(FREE + 200);
    vi.advanceTimersByTime(3_000);
    arriving!.hold(FREE + 200);
    large!.hold(FREE + 700);
    expect(reported).toEqual(['stalled']);
  });

  it('gives up the one that is too large alone', () => {
    const requests = new PartialRequests({ bytesMax: 1_000, timeoutMs: 1_000 });
    const reported: string[] = [];
    const partialRequest = requests.begin((why) => reported.push(why));
    partialRequest.hold(FREE + 1_001);
    partialRequest.hold(FREE + 2_000);
    partialRequest.end();
    expect(reported).toEqual(['THROTTLED']);
    expect(requests).toMatchObject({ bytes: 0, size: 0 });
  });

  it('does not wait for ever', () => {
    const requests = new PartialRequests({ bytesMax: 1_000, timeoutMs: 1_000 });
    const reported: string[] = [];
    requests.begin((why) => reported.push(`first ${why}`)).hold(5);
    vi.advanceTimersByTime(600);
    requests.begin((why) => reported.push(`second ${why}`));
    vi.advanceTimersByTime(650);
    expect(reported).toEqual(['first REQUEST_TIMEOUT']);
    vi.advanceTimersByTime(600);
    expect(reported).toEqual(['first REQUEST_TIMEOUT', 'second REQUEST_TIMEOUT']);
    expect(requests.size).toBe(0);
  });
});
