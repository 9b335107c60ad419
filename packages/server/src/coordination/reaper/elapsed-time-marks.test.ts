import { describe, expect, it } from 'vitest';
import { encodeCommand, type WriteId } from '@zkl/wire';
import { TestTree } from '../../testing/test-tree.ts';
import { MARK_PERIOD_MS, TimeMarks } from './elapsed-time-marks.ts';
import { ApplyTimes } from './apply-times.ts';

const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;
const DAY_MS = 24 * HOUR_MS;

/** One server after the other over one state: each has a steady clock that begins anew. */
class Servers {
  readonly tree = new TestTree();
  #timeline = new ApplyTimes();
  #marks = this.#makeMarks();
  nowMs = 0;

  /** Another process leads from here on. It has the state, and no memory. */
  async restart(): Promise<void> {
    await this.tree.restore();
    this.nowMs = Math.floor(this.nowMs / 1_000) % 997;
    this.#timeline = new ApplyTimes();
    this.#marks = this.#makeMarks();
    this.#timeline.note(this.tree.zxid, this.nowMs);
    this.#marks.read(this.nowMs);
  }

  lead(forMs: number, everyMs = MARK_PERIOD_MS): void {
    for (const endMs = this.nowMs + forMs; this.nowMs < endMs;) {
      this.nowMs += everyMs;
      this.#marks.write(this.nowMs);
    }
  }

  /** Somebody writes after a while. */
  write(afterMs: number): void {
    this.nowMs += afterMs;
    this.tree.applyBytes(this.nowMs, encodeCommand({ kind: 'reap', nodes: [] }));
    this.#timeline.note(this.tree.zxid, this.nowMs);
  }

  create(path: string): () => number {
    this.tree.create(path);
    const { zxid } = this.tree;
    this.#timeline.note(zxid, this.nowMs);
    return () => this.#timeline.ageMs(zxid, this.nowMs);
  }

  #makeMarks(): TimeMarks {
    return new TimeMarks({
      timeline: this.#timeline,
      namedReaps: (clientId) => this.tree.state.namedReaps(clientId),
      propose: (writeId: WriteId) => {
        this.tree.applyBytes(this.nowMs, encodeCommand({ kind: 'reap', nodes: [] }, { writeId }));
        this.#timeline.note(this.tree.zxid, this.nowMs);
      },
    });
  }
}

describe('the marks of time', () => {
  it('tell a server that starts how old a node is, to a few minutes, and never more', async () => {
    const servers = new Servers();
    servers.lead(HOUR_MS);
    const age = servers.create('/a');
    servers.lead(5 * HOUR_MS);
    await servers.restart();
    expect(age()).toBeLessThanOrEqual(5 * HOUR_MS);
    expect(age()).toBeGreaterThan(5 * HOUR_MS - 2 * MARK_PERIOD_MS);
  });

  it('reach back over months with a restart each week, in a table that stays small', { tags: 'slow' }, async () => {
    const servers = new Servers();
    const age = servers.create('/a');
    for (let week = 1; week <= 8; week++) {
      // Not every mark is made, lest the test take long.
      servers.lead(7 * DAY_MS, 6 * HOUR_MS);
      await servers.restart();
      const trueMs = week * 7 * DAY_MS;
      expect(age()).toBeLessThanOrEqual(trueMs);
      expect(age()).toBeGreaterThan(trueMs - week * 6 * HOUR_MS - 2 * DAY_MS);
    }
    const kept = ['4m', '2h', '2d'].map((name) => servers.tree.state.namedReaps(`\u0001time-${name}`).length);
    expect(Math.max(...kept)).toBeLessThanOrEqual(732);
  });

  it('are not forgotten while others write, though the coarse ones are hours apart', { tags: 'slow' }, async () => {
    const servers = new Servers();
    const age = servers.create('/a');
    for (let round = 0; round < 135; round++) {
      for (let i = 0; i < 24; i++) servers.write(10_000);
      servers.lead(MARK_PERIOD_MS);
    }
    await servers.restart();
    expect(servers.tree.state.namedReaps('\u0001time-2h')).toHaveLength(9);
    expect(age()).toBeGreaterThan(17 * HOUR_MS);
  });

  it('are begun anew when the cluster has forgotten them: a full age begins', async () => {
    const servers = new Servers();
    const age = servers.create('/a');
    servers.lead(HOUR_MS);
    // Somebody writes for twenty minutes while an older release leads, which makes no marks.
    for (let i = 0; i < 130; i++) servers.write(10_000);
    await servers.restart();
    expect(age()).toBe(0);
    servers.lead(HOUR_MS);
    expect(age()).toBeGreaterThan(HOUR_MS - 2 * MARK_PERIOD_MS);
  });
});
