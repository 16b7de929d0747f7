// Package job runs long writes, such as imports and redrives, that can be stopped and continued without losing or
// repeating a record.
//
// A job has no storage except the cluster, and no credentials except its user's. It stores its state as the
// metadata of a group's offset, and commits that state in the same transaction as each step's records. The offset
// itself is -1, which is no position. All groups and transactional IDs of a topic's jobs start with Prefix.
//
// A consumer with read_uncommitted also receives aborted records, so a job aborts only if it cannot know which
// records were written. It stops between two steps, commits the records before a rejected one, and waits for the
// lock of another job instead of fencing that job. The lock is not needed for safety: the transactional ID fences a
// job that has lost it.
package job
