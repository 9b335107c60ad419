export { ByteReader, ByteWriter } from './encoding/byte-writer.js';
export { encodeBytesField, onlyBytesField } from './encoding/protobuf-bytes-field.js';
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
} from './frames/call-frames.js';
export { FrameCutter } from './frames/frame-cutter.js';
export { encodeCommand, isValidWriteId, type CommandTags } from './commands/command-codec.js';
export { decodeCommand, type DecodedCommand } from './commands/command-decoder.js';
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
} from './commands/command-layout.js';
export { CommandReader } from './commands/command-reader.js';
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
  type RegisterGuessCommand,
  type RegisterWriteCommand,
  type SessionCheckpoint,
  type SetAclCommand,
  type SetCommand,
  type SetQuotaCommand,
  type TransactionCommand,
  type TransactionOperation,
  type WriteGuard,
  type WriteId,
} from './commands/commands.js';
export {
  OPERATOR_EQUAL,
  OPERATOR_LESS,
  OPERATOR_NOT_EQUAL,
  TARGET_CVERSION,
  TARGET_CZXID,
  TARGET_EXISTS,
  TARGET_MZXID,
  TARGET_VERSION,
} from './commands/compare-layout.js';
export { CompareReader } from './commands/compare-reader.js';
export { Cursor } from './encoding/cursor.js';
export {
  ERROR_CODES,
  ERROR_CODES_EDITION,
  ERROR_CODE_NAMES,
  type ErrorCode,
  type ErrorCodeEntry,
  type ErrorOutcome,
} from './error-codes.js';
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
} from './limits.js';
export { isValidAclEntry, normalizeAcl } from './acl/acl-validation.js';
export { decodeAcl, encodeAcl, readAuthIds } from './acl/acl-codec.js';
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
} from './acl/acl.js';
export { asCaller, tagOf } from './commands/caller-prefix.js';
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
} from './commands/feature-levels.js';
export { appendClientWrite, appendEncodedWrite, appendOperation, appendWrite } from './operations/operation-codec.js';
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
  TYPE_DELETED,
  TYPE_SET,
  WITH_DATA,
  WITH_PREVIOUS_DATA,
  WITH_SNAPSHOT,
  REPORT_GAPS_INTERVAL_MS,
  WITH_STAT,
} from './operations/operation-layout.js';
export { OperationReader } from './operations/operation-reader.js';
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
} from './operations/operations.js';
export { nameHash, nameHashStep, PathScanner, type Name } from './paths/path-scanner.js';
export { findPathProblem } from './paths/path-problem.js';
export { isValidPath } from './paths/paths.js';
export { checkKeyPair, pemBlocks, pemText, readCertificates, readPrivateKey } from './options/pem.js';
export { LOCK_ENTRY_PREFIX } from './replies/replies.js';
export type { ChildrenReply, RefusedReply, Reply, SingleReply, TurnReply } from './replies/replies.js';
export {
  appendEncodedResult,
  appendReply,
  decodeReplies,
  encodeAnswer,
  encodeMultiReply,
} from './replies/reply-codec.js';
export { decodeResult, encodeResult, writeResult } from './replies/result-codec.js';
export { ResultEncoder } from './replies/result-encoder.js';
export { packSetResult, SET_RESULT_BYTES, SET_RESULT_WORDS, zxidOfSetResult } from './replies/pack-set-result.js';
export type {
  CreatedResult,
  DeletedResult,
  ErrorResult,
  GuessedResult,
  OperationResult,
  RegisterWrittenResult,
  Result,
  SetResult,
  TransactionResult,
} from './replies/results.js';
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
} from './commands/cluster-commands.js';
export { compareZxids, ZXID_ZERO, type SessionId, type Stat, type Zxid } from './stat.js';
export { countCodePoints, readUtf8, utf8Length, writeUtf8 } from './encoding/utf8.js';
export * from './options/open-telemetry-types.js';
