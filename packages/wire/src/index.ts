export { ByteReader, ByteWriter } from './encoding/byte-writer.ts';
export { encodeBytesField, onlyBytesField } from './encoding/protobuf-bytes-field.ts';
export {
  CALL_GREETING,
  CALL_MAGIC,
  decodeCallEnd,
  decodeCallStart,
  decodeClose,
  decodePing,
  decodeSelect,
  encodeCallEnd,
  encodeCallStart,
  encodeClose,
  encodeGoing,
  encodePing,
  encodeSelect,
  FRAME_CALL,
  FRAME_CLOSE,
  FRAME_END,
  FRAME_GOING,
  FRAME_HEAD_BYTES,
  FRAME_MESSAGE,
  FRAME_PING,
  FRAME_PONG,
  FRAME_SELECT,
  writeFrameHead,
  type CallEnd,
  type CallRefusal,
  type CallStart,
} from './frames/call-frames.ts';
export { FrameCutter } from './frames/frame-cutter.ts';
export { encodeCommand, type CommandTags } from './commands/command-codec.ts';
export { decodeCommand, type DecodedCommand } from './commands/command-decoder.ts';
export {
  createsParents,
  HAS_SESSION,
  HAS_WRITE_ID,
  IS_ORDERED,
  isEphemeralMode,
  KIND_AS,
  KIND_CHECK,
  KIND_ADVANCE_SEQUENCE,
  KIND_CHECK_ABSENT,
  KIND_CREATE,
  KIND_CREATE_WITH_PARENTS,
  KIND_DELETE,
  KIND_DELETE_RECURSIVE,
  KIND_EXISTS,
  KIND_GET,
  KIND_GUARDED,
  KIND_KEEPS_QUOTAS,
  KIND_MASK,
  KIND_PUT,
  KIND_REAP,
  KIND_REGISTER_GUESS,
  KIND_REGISTER_WRITE,
  KIND_SESSION_ATTACH,
  KIND_SESSION_CLOSE,
  KIND_SESSION_OPEN,
  KIND_SESSIONS_CHECKPOINT,
  KIND_SESSIONS_EXPIRE,
  KIND_SET,
  KIND_SET_ACL,
  KIND_SET_QUOTA,
  KIND_TRANSACTION,
  MODE_CONTAINER,
  MODE_EPHEMERAL,
  MODE_PERSISTENT,
  MODE_TTL,
} from './commands/command-layout.ts';
export { CommandReader } from './commands/command-reader.ts';
export {
  CREATE_MODES,
  isSequential,
  type CheckOperation,
  type ClientCommand,
  type Command,
  type Compare,
  type CompareOperator,
  type CreateCommand,
  type CreateMode,
  type CreateWithParentsCommand,
  type PutCommand,
  type DeleteCommand,
  type NodeRef,
  type Quota,
  type SessionCheckpoint,
  type SetAclCommand,
  type SetCommand,
  type SetQuotaCommand,
  type TransactionCommand,
  type TransactionOperation,
  type WriteGuard,
  type WriteId,
} from './commands/commands.ts';
export {
  OPERATOR_EQUAL,
  OPERATOR_LESS,
  OPERATOR_NOT_EQUAL,
  TARGET_CVERSION,
  TARGET_CZXID,
  TARGET_EXISTS,
  TARGET_MZXID,
  TARGET_VERSION,
} from './commands/compare-layout.ts';
export { CompareReader } from './commands/compare-reader.ts';
export { Cursor } from './encoding/cursor.ts';
export {
  ERROR_CODES,
  ERROR_CODES_EDITION,
  ERROR_CODE_NAMES,
  type ErrorCode,
  type ErrorOutcome,
} from './error-codes.ts';
export {
  ACL_BYTES_MAX,
  ACL_ENTRIES_MAX,
  CALLER_BYTES_MAX,
  CLIENT_ID_CHARS_MAX,
  GUARDED_OPERATIONS_MAX,
  HISTORY_ID_BYTES,
  PARENTS_DEPTH_MAX,
  PATH_BYTES_MAX,
  PATH_DEPTH_MAX,
  SEQUENCE_MAX,
  SHORT_PATH_BYTES_MAX,
  REQUEST_ID_MAX,
  SECRET_HASH_BYTES,
  MAY_USE_RESERVE,
  reserveOf,
  SESSION_TIMEOUT_MS_MAX,
  SESSIONS_LIMIT_MAX,
  TIMER_MS_MAX,
  TTL_MS_MAX,
  VALUE_BYTES_LIMIT_MAX,
} from './limits.ts';
export { isValidAclEntry, normalizeAcl } from './acl/acl-validation.ts';
export { decodeAcl, encodeAcl, readAuthIds } from './acl/acl-codec.ts';
export {
  aclPermissions,
  isOpenAcl,
  OPEN_ACL,
  PERMISSION_ADMIN,
  PERMISSION_ALL,
  PERMISSION_CREATE,
  PERMISSION_DELETE,
  PERMISSION_READ,
  PERMISSION_WRITE,
  SUPER_AUTH_ID,
  type Acl,
  type AclEntry,
  type AuthId,
} from './acl/acl.ts';
export { asCaller, tagOf } from './commands/caller-prefix.ts';
export {
  LEVEL_MAX,
  LEVEL_OF_CALLERS,
  LEVEL_OF_CHECKPOINTS,
  LEVEL_OF_MEMBERS,
  LEVEL_OF_ZOOKEEPER,
  LEVEL_OF_RULES,
  LEVEL_RELEASES,
  LEVEL_OF_LONG_PATHS,
  LEVEL_OF_SEQUENCES,
  LEVEL_OF_RESERVES,
  levelOfKind,
} from './commands/feature-levels.ts';
export { appendClientWrite, appendEncodedWrite, appendOperation, appendWrite } from './operations/operation-codec.ts';
export {
  CLASS_AWAIT_TURN,
  CLASS_CANCEL_WATCH,
  CLASS_PROGRESS,
  CLASS_READ,
  CLASS_SYNC,
  CLASS_WATCH,
  CLASS_WRITE,
  HAS_FROM,
  QUERY_CHILDREN,
  QUERY_COUNT,
  QUERY_EXISTS,
  QUERY_GET,
  QUERY_MULTI,
  QUERY_QUOTA,
  QUERY_REGISTER,
  SCOPE_CHILDREN,
  SCOPE_NODE,
  WITH_DATA,
  WITH_PREVIOUS_DATA,
  WITH_SNAPSHOT,
  REPORT_GAPS_INTERVAL_MS,
  WITH_STAT,
} from './operations/operation-layout.ts';
export { OperationReader } from './operations/operation-reader.ts';
export type {
  ChangeType,
  ChildAnswer,
  ChildrenQuery,
  PathQuery,
  Query,
  SingleQuery,
  StreamOperation,
  WatchOptions,
  WatchScope,
} from './operations/operations.ts';
export { nameHash, nameHashStep, PathScanner, type Name } from './paths/path-scanner.ts';
export { findPathProblem } from './paths/path-problem.ts';
export { isValidPath } from './paths/paths.ts';
export { checkKeyPair, pemBlocks, pemText, readCertificates, readPrivateKey } from './options/pem.ts';
export { LOCK_ENTRY_PREFIX } from './replies/replies.ts';
export type { ChildrenReply, RefusedReply, Reply, SingleReply, TurnReply } from './replies/replies.ts';
export {
  appendEncodedResult,
  appendReply,
  decodeReplies,
  encodeAnswer,
  encodeMultiReply,
} from './replies/reply-codec.ts';
export { decodeResult, encodeResult, writeResult } from './replies/result-codec.ts';
export { ResultEncoder } from './replies/result-encoder.ts';
export { packSetResult, SET_RESULT_BYTES, SET_RESULT_WORDS, zxidOfSetResult } from './replies/pack-set-result.ts';
export type { ErrorResult, OperationResult, Result, TransactionResult } from './replies/results.ts';
export {
  KIND_NAME_HISTORY,
  KIND_PLAN_LEVEL,
  KIND_RAISE_LEVEL,
  KIND_SET_LIMITS,
  type ClusterLimits,
  type HistoryName,
  LEVEL_PLANS,
  type LevelPlan,
  type RuleCommand,
} from './commands/cluster-commands.ts';
export { compareZxids, ZXID_ZERO, type SessionId, type Stat, type Zxid } from './stat.ts';
export { countCodePoints, readUtf8, utf8Length, writeUtf8 } from './encoding/utf8.ts';
export * from './options/open-telemetry-types.ts';
