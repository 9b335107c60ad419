import * as fc from 'fast-check';

const SURROGATES = { first: 0xd800, count: 0x800 };

/**
 * Any code point but a surrogate, as the `unit` of `fc.string`. fast-check's own unit `binary` has
 * the same values, but first spends seconds on a map of all of them.
 */
export const CODE_POINT: fc.Arbitrary<string> = fc.nat(0x10ffff - SURROGATES.count).map(
  (index) => String.fromCodePoint(index < SURROGATES.first ? index : index + SURROGATES.count),
  // With this inverse, fast-check also tries strings such as `__proto__`, which are all ASCII.
  (value) => {
    if (typeof value === 'string' && /^[ -~]$/.test(value)) return value.charCodeAt(0);
    throw new RangeError('not a printable ASCII character');
  },
);
