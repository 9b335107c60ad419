/**
 * The data that the SDK gives the parent znode of an election, whose entries are those of a lock.
 */
export const ELECTION_MARK = 'election';
