/**
 * The layout of a comparison: 1 byte target, 1 byte operator, path, operand. The operand is an
 * int32 for `version` and `cversion`, a zxid for `czxid` and `mzxid`, sized data for `value`, and 1
 * byte (0 or 1) for `exists`.
 */
export const TARGET_VERSION = 1;
export const TARGET_CVERSION = 2;
export const TARGET_CZXID = 3;
export const TARGET_MZXID = 4;
export const TARGET_VALUE = 5;
export const TARGET_EXISTS = 6;

export const OPERATOR_EQUAL = 1;
export const OPERATOR_NOT_EQUAL = 2;
export const OPERATOR_LESS = 3;
export const OPERATOR_GREATER = 4;
