/**
 * A server that blocks its event loop for each large delete, as it would for a much larger one. The
 * arguments are its options, and the time for which it blocks as a leader and as a follower.
 */
import { createServerIn, type CreateServerOptions, type ServerDependencies } from '@zkl/server/testing';

const { options, leaderMs, followerMs } = JSON.parse(process.argv[2]!) as {
  options: CreateServerOptions;
  leaderMs: number;
  followerMs: number;
};

const aroundState: ServerDependencies['aroundState'] = (machine, state) => ({
  snapshot: () => machine.snapshot(),
  restore: (chunks) => machine.restore(chunks),
  apply: (block, resultsWanted) => {
    const countBefore = state.znodeCount;
    if (block.leader === options.serverId) process.stdout.write('leading\n');
    const results = machine.apply(block, resultsWanted);
    const pauseMs = block.leader === options.serverId ? leaderMs : followerMs;
    if (state.znodeCount < countBefore - 10) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, pauseMs);
    return results;
  },
});

await createServerIn({ aroundState, bounds: { blockChangesMax: 4 } }, options);
