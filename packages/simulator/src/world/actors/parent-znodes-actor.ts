import type { Step, TransactionCall } from '../../history/record.ts';
import type { WorldClient } from '../client.ts';
import { makeCall, type Plan } from './call.ts';

const ROUNDS_MAX = 20;
/** Few paths, so that clients create and delete the same parents. Other actors use `/k1` too. */
const PATHS = ['/k1', '/p', '/p/a', '/p/a/x', '/p/a/y', '/p/b/x/z'];

/**
 * Pipelines `put`, `create` with `parents`, and recursive deletes of the parents. The history has
 * each call as the transaction that defines it, so the model also checks the parents.
 */
export async function parentsActor(client: WorldClient): Promise<void> {
  const { random } = client;
  for (let round = 0; round < ROUNDS_MAX && !client.stopping.signal.aborted; round++) {
    await client.sleep(1 + random.below(2 * client.context.settings.thinkMs));
    const plans = Array.from({ length: random.between(1, 3) }, () =>
      random.pick([putPlan, putPlan, createPlan, deletePlan])(client),
    );
    await Promise.all(plans.map((plan) => makeCall(client, plan)));
  }
}

function createsOf(path: string, value: string): Step[] {
  const parents = Array.from(path.matchAll(/(?!^)\//g), ({ index }) => path.slice(0, index));
  return [
    ...parents.map((parent): Step => ({ kind: 'create', path: parent, value: null, ifAbsent: true })),
    { kind: 'create', path, value },
  ];
}

function putPlan(client: WorldClient): Plan {
  const [path, value] = [client.random.pick(PATHS), client.newValue()];
  const request: TransactionCall = {
    kind: 'transaction',
    compares: [{ path, target: 'exists', operand: true }],
    then: [{ kind: 'set', path, value }],
    else: createsOf(path, value),
  };
  return {
    what: `put ${path} ${value}`,
    request,
    stream: 'client',
    consistency: 'write',
    values: [value],
    run: async () => {
      const { zxid, created, stat } = await client.client.put(path, value);
      return {
        zxid,
        effects: [{ type: created ? 'created' : 'set', path, value, version: stat.version }],
        answer: { branch: created ? 'else' : 'then', committed: true },
      };
    },
  };
}

function createPlan(client: WorldClient): Plan {
  const [path, value] = [client.random.pick(PATHS), client.newValue()];
  return {
    what: `create -p ${path} ${value}`,
    request: { kind: 'transaction', then: createsOf(path, value) },
    stream: 'client',
    consistency: 'write',
    values: [value],
    run: async () => {
      const { zxid } = await client.client.create(path, value, { parents: true });
      return { zxid, effects: [{ type: 'created', path, value }], answer: { branch: 'then', committed: true } };
    },
  };
}

function deletePlan(client: WorldClient): Plan {
  const path = client.random.pick(['/p', '/p/a']);
  return {
    what: `delete -R ${path}`,
    request: { kind: 'deleteRecursive', path },
    stream: 'client',
    consistency: 'write',
    run: async () => {
      const { zxid, deleted } = await client.client.deleteRecursive(path);
      return { zxid, effects: [{ type: 'deleted', path }], answer: { deleted } };
    },
  };
}
