import type { OptionDescription } from './describe-options.ts';

/**
 * Converts the text of a flag or variable to the option's type. Text that cannot be converted is
 * returned as a string, so that schema validation reports it.
 */
export function fromText(option: OptionDescription, value: string | boolean): unknown {
  if (typeof value === 'boolean') return value;
  const trimmed = value.trim();
  switch (option.kind) {
    case 'integer':
      return /^-?\d[\d_]*$/.test(trimmed) ? Number(trimmed.replaceAll('_', '')) : trimmed;
    case 'boolean':
      if (/^(?:true|1)$/i.test(trimmed)) return true;
      return /^(?:false|0)$/i.test(trimmed) ? false : value;
    case 'list':
      return value
        .split(',')
        .map((item) => item.trim())
        .filter((item) => item !== '');
    case 'choice':
      return trimmed;
    case 'text':
    case 'members':
      return value;
  }
}
