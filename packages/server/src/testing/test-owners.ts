import { silentLogger, type Logger } from '../base/logging/logger.ts';
import { Owners, type Amounts, type Owner } from '../coordination/client-limits/per-owner-accounting.ts';

/** A table of owners for tests, and the fields of the warnings that it logs. */
export function testOwners(max: Partial<Amounts>): {
  table: Owners;
  warnings: object[];
  ownerAt: (address: string) => Owner;
} {
  const warnings: object[] = [];
  const logger = { ...silentLogger, warn: (fields: object) => void warnings.push(fields) } as unknown as Logger;
  const table = new Owners(max, logger);
  return { table, warnings, ownerAt: (address) => table.of(undefined, address) };
}
