import { isSpanContextValid } from '@opentelemetry/api';
import * as fc from 'fast-check';
import { parseTraceparent } from '../../../packages/server/src/api/tracing/traceparent.ts';
import { bytesOfText, must, textOf, type FuzzTarget } from '../engine/target.ts';

const IDS = `${'1'.padStart(32, '0')}-${'a'.padStart(16, '0')}`;

const traceparent: FuzzTarget = {
  name: 'server-traceparent',
  covers: ['packages/server/src/api/tracing/traceparent.ts'],
  valid: fc.constantFrom(`00-${IDS}-01`, `00-${IDS}-00`, `01-${IDS}-03-more`).map(bytesOfText),
  run: (input) => {
    const parent = parseTraceparent(textOf(input));
    if (parent === undefined) return 'refused';
    must(isSpanContextValid(parent), 'ids that OpenTelemetry does not take');
    return 'read';
  },
};

/** The fuzz target for the `traceparent` header of callers. */
export const telemetryTargets: readonly FuzzTarget[] = [traceparent];
