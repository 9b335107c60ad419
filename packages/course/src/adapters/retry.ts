import type { CommandReader } from '@zkl/wire';
import { decide, type Client, type Decision } from '../starters/retry.ts';
import { wrongUse } from './check-student-values.ts';

const NEW_CLIENT: Client = { confirmed: 0, newest: 0, resultOf: () => undefined };

export function admit({ requestId, ordered }: CommandReader, client = NEW_CLIENT): Decision {
  const decision = decide({ id: requestId, ordered }, client);
  const isValid =
    typeof decision === 'string'
      ? ['apply', 'STALE_REQUEST', 'OUT_OF_ORDER'].includes(decision)
      : decision?.zxid !== undefined;
  if (!isValid) throw wrongUse('decide must return a Decision', decision);
  return decision;
}
