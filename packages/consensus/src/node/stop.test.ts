import { setImmediate as nextTurn } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import { LoopbackNetwork, MemoryLogStore } from '../memory/index.ts';
import { TextList } from '../testing/sample-state-machine.ts';
import { ConsensusNode } from './consensus-node.ts';
import { systemClock } from './system-clock.ts';

const START_STEPS = ['open', 'openSnapshot', 'restore', 'beforeVoting', 'listen'] as const;
type Step = (typeof START_STEPS)[number] | 'unlisten' | 'close';

/** A node with a snapshot, whose ports await a hook before each step and record what is active. */
async function observedNode(hooks: Partial<Record<Step, () => Promise<void>>> = {}) {
  const steps: Step[] = [];
  const active = new Set<unknown>();
  function observe<A extends unknown[], T>(step: Step, work: (...values: A) => Promise<T>, effect?: () => unknown) {
    return async (...values: A): Promise<T> => {
      steps.push(step);
      await hooks[step]?.();
      effect?.();
      return work(...values);
    };
  }
  const stateMachine = new TextList();
  const logStore = new MemoryLogStore();
  const transport = new LoopbackNetwork().transport(1);
  await logStore.write({ blocks: [], hardState: { acceptedEpoch: 1, currentEpoch: 1 } });
  await logStore.saveSnapshot({ epoch: 1, counter: 1 }, [Buffer.from('a\n')]);
  logStore.open = observe('open', logStore.open.bind(logStore), () => active.add('store'));
  logStore.close = observe('close', logStore.close.bind(logStore), () => active.delete('store'));
  logStore.openSnapshot = observe('openSnapshot', logStore.openSnapshot.bind(logStore));
  stateMachine.restore = observe('restore', stateMachine.restore.bind(stateMachine));
  transport.start = observe('listen', transport.start.bind(transport), () => active.add('transport'));
  transport.stop = observe('unlisten', transport.stop.bind(transport), () => active.delete('transport'));
  const every = (_: number, callback: () => void) => {
    active.add(callback);
    return () => void active.delete(callback);
  };
  const node = new ConsensusNode({
    id: 1,
    voters: [1],
    logStore,
    transport,
    stateMachine,
    clock: { ...systemClock, every },
    random: Math.random,
    beforeVoting: observe('beforeVoting', () => Promise.resolve(undefined)),
    onFatal: (error) => expect.unreachable(error.message),
  });
  return { node, steps, active };
}

const fail = (): Promise<void> => Promise.reject(new Error('broken port'));

describe.each(START_STEPS)('at the step %s of the start', (step) => {
  it.each([true, false])('a stop (graceful: %s) does not wait for it, and no step follows', async (graceful) => {
    const { node, steps, active } = await observedNode({ [step]: (): Promise<void> => node.stop({ graceful }) });
    await node.start();
    expect(START_STEPS.findLast((each) => steps.includes(each))).toBe(step);
    expect([...active]).toEqual([]);
    await expect(node.waitForLeader()).rejects.toThrow('has stopped');
    await expect(node.start()).rejects.toThrow('only once');
  });

  it('a stop after a failure releases everything', async () => {
    const { node, active } = await observedNode({ [step]: fail });
    await expect(node.start()).rejects.toThrow('broken port');
    await node.stop();
    expect([...active]).toEqual([]);
  });
});

it.each([true, false])('every stop (graceful: %s) waits for the one release of the ports', async (graceful) => {
  const { node, steps, active } = await observedNode({ close: nextTurn });
  await node.start();
  await node.waitForLeader();
  const stop = (): Promise<number> => node.stop({ graceful }).then(() => active.size);
  const ofListener = new Promise((resolve) => node.onStatus(() => resolve(stop())));
  expect(await Promise.all([stop(), stop(), stop(), ofListener])).toEqual([0, 0, 0, 0]);
  expect(steps.slice(START_STEPS.length)).toEqual(['unlisten', 'close']);
});

it('closes the store if the transport fails to stop, and reports that once', async () => {
  const { node, active } = await observedNode({ unlisten: fail });
  await node.start();
  await expect(node.stop()).rejects.toThrow('broken port');
  await node.stop();
  expect([...active]).toEqual(['transport']);
});

it('never uses its ports if it is stopped before the start', async () => {
  const { node, steps } = await observedNode();
  await node.stop();
  await node.stop();
  await expect(node.start()).rejects.toThrow('only once');
  expect(steps).toEqual([]);
});
