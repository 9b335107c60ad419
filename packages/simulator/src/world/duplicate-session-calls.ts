import { UNITS_PER_MS, type Machine } from '@zkl/testing/virtual-time';
import type { ChannelHooks } from './channel-hooks.ts';
import type { WorldServer } from './server.ts';

const REPEAT_RATE = 0.2;

/** Delivers some unary calls of `SessionService` again, later and to any server, as a proxy may. */
export function repeatSessionCalls(
  machine: Machine,
  servers: readonly WorldServer[],
  delayMsMax: number,
): ChannelHooks {
  const { random } = machine;
  return {
    onMessage: (_server, message) => message,
    onSend: (_server, message) => {
      if (message.kind !== 'call' || !message.path.includes('.SessionService/') || !random.chance(REPEAT_RATE))
        return message;
      machine.after(random.below(delayMsMax * UNITS_PER_MS), () => {
        const { run } = random.pick(servers);
        run?.process.soon(() => run.rpcCalls?.call(message.path, message.bytes, message.timeoutMs, () => undefined));
      });
      return message;
    },
  };
}
