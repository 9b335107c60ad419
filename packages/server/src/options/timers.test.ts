import { TIMER_MS_MAX } from '@zkl/wire';
import { expect, it } from 'vitest';
import { PORT_LIMITS } from './port-limits.ts';
import { describeOptions } from './describe-options.ts';
import { OptionError } from './option-error.ts';
import { resolveOptions } from './resolve-options.ts';

const times = describeOptions().filter(({ key }) => key.endsWith('Ms'));

it.each(times.map(({ key }) => key))('takes no %s that a timer cannot wait for', (key) => {
  const [group = '', name = ''] = key.split('.');
  expect(() => resolveOptions({ [group]: { [name]: TIMER_MS_MAX + 1 } })).toThrow(OptionError);
});

it('takes no time for a port that a timer cannot wait for', () => {
  for (const [name, value] of Object.entries(PORT_LIMITS)) {
    if (name.endsWith('Ms')) expect(value, name).toBeLessThanOrEqual(TIMER_MS_MAX);
  }
});
