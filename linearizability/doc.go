// Package linearizability checks the history of a run (see package history) and returns a verdict.
// The verdict is "ok", a violation with a description that names the operations involved, or
// "broken", which means that the history or the search time was insufficient.
//
// This package is not part of the binary. It imports none of the code that it checks, not even the
// table of error codes, so that the checkers and the system under test cannot share a bug. It runs
// outside the simulated guest, so that searches can time out by the real clock. It keeps no state:
// Check reads a History and returns a Report.
//
//	history ──> index ──> log-order    one log per partition, checked directly
//	                  ├─> registers    configs and committed offsets, by search; topics
//	                  ├─> anomalies    Jepsen's anomalies, from client observations only
//	                  ├─> idempotence  producer ids, epochs, sequences
//	                  ├─> groups       owners, generations, committed offsets
//	                  ├─> retention    every deleted record has a valid cause
//	                  ├─> lookups      by timestamp, by leader epoch; fetch sessions
//	                  ├─> liveness     progress after healing, leaked resources
//	                  ├─> quorum       one metadata log, and one image at each offset
//	                  ├─> replication  leaders, ISR, ELR, truncation, durability
//	                  ├─> shares       queues: no loss, one holder, final acknowledgements
//	                  ├─> tiers        objects exist, join, and are removed in the end
//	                  ├─> beliefs      the nodes' memory and files against the truth
//	                  ├─> causes       each error that a client receives has a cause
//	                  ├─> deadlines    the work that is due while there are no faults
//	                  └─> transactions atomicity, exactly-once processing, fencing
//
// A run declares what it will record (history.EventPromised). If a declared kind of event or
// operation is missing, the verdict is "broken", because a checker without input would pass
// trivially.
//
// A simulated run also records what clients cannot see: each batch that a leader has appended, with its
// size, the log of each leader, and the uploads (history.EventLog).
//
// docs/simulation-allowances.md lists what the checkers permit, and why.
//
// Several checkers deliberately detect the same fault in different ways, so they also check each
// other. All state is keyed by topic ID, because a topic name may be reused.
//
// # Guarantees and excused loss
//
// Expect returns the guarantee for an acknowledged append, based on the topic's durability and the
// acks setting. A fault between the append and the end of the run excuses the loss of the record
// only if the Expectation lists that fault. An event applies to its partition, or to all partitions
// if it names no topic. For example, with durability "os" a power loss on one node excuses a loss,
// even though another node may have kept the record.
//
// The check is stricter if the history records elections (Header.Elections). A power loss alone
// then excuses only acks 1 on the leader. Other records need an unclean election. They must still be
// in the final log if every later leader had them. Corruption of a partition excuses all later losses,
// because it may be detected late. Records with the same leader epoch and offset must be equal,
// regardless of faults.
//
// # log-order
//
// This checker detects:
//   - acknowledged or consumed records that are lost, altered, duplicated, torn, corrupt, out of
//     real-time order, above the high watermark or never produced;
//   - two different logs in one leader epoch, a record with two leader epochs, and leader epochs
//     that decrease along a log, including in replica scans;
//   - replicas that end with missing, different or extra records;
//   - a high watermark that decreases within a node's leader epoch;
//   - a "latest" offset below an offset that was already exposed (KIP-207);
//   - a log end offset beyond all batches that were appended.
//
// It requires final reads. Without them, the verdict for a partition with appends is "broken". It
// cannot check the order of two concurrent appends, or detect the loss of a record that no client
// knew to be written. It allows missing offsets in a sparse topic, but each missing record needs a reason.
// The first records of a replica's log may be missing if retention may have deleted them.
//
// # registers
//
// This checker uses porcupine to search for a linearization of the reads and writes of each config
// and each committed offset. It searches in windows, and it discards its knowledge wherever a
// register may legitimately lose its value. Deleting an offset or its group counts as writing "no
// offset".
//
// In a cluster, each node follows the controller at its own pace. A config value that is read there
// only needs to have been written, and only reads marked Final take part in the search. A window
// passes on the values that may have been written last, but not which of them a read returned, so a
// fault that spans a window boundary can go undetected. A write with an unknown outcome is resolved
// if a read reveals its effect. It stays open if the same value is written twice, and too many open
// writes make the verdict "broken".
//
// For topics, the checker detects topics that disappear or reappear without a request, and
// acknowledged partitions that are lost. It checks each node separately, and all nodes together at
// the end. It also repeats the log-order check on short partition histories without faults.
//
// # anomalies
//
// This checker detects inconsistent-offsets, lost-write, unseen, duplicate, G1a, precommitted-read,
// G1c, poll-skip, nonmonotonic-poll and nonmonotonic-send, and the variants within one operation
// (prefix "int-"). After an assignment or a seek, a consumer may continue at any offset. Kafka
// allows G0 and cycles that need a write-write edge, so they are not checked. A skipped offset that
// no client ever read is not a poll-skip. The log-order checker detects that case.
//
// # idempotence
//
// This checker detects:
//   - a sequence number with two values, duplicate values, sequence gaps and decreasing producer
//     epochs;
//   - a retried batch that is acknowledged with a different offset;
//   - producers that a broker has forgotten;
//   - producer IDs that are assigned twice, or assigned after they appeared in a log;
//   - controllers that reuse producer IDs that they already allocated to brokers.
//
// It cannot see an ID whose response never reached the client.
//
// # groups
//
// This checker detects:
//   - a partition with two owners in one generation, and generations that decrease;
//   - accepted commits from non-members, or from older generations of the classic protocol;
//   - fetched offsets that were never committed or were already overwritten;
//   - a response from a coordinator that is older than a coordinator that has already responded;
//   - groups that have not converged when their clients end after healing.
//
// As in Kafka, a coordinator that does not yet know of its successor may respond to a fetch from
// its own state. The checker cannot detect ownership that overlaps in time between two generations,
// because a member learns that it lost a partition only at its next heartbeat.
//
// # retention
//
// This checker detects records that were deleted without a request before they reached the time or
// size limit. It measures age by every broker's clock, with the skew that the history records. It
// also detects a log start offset that falls below an acknowledged DeleteRecords or decreases
// within a leader epoch, and reads of records that DeleteRecords removed.
//
// It uses the smallest retention setting that was ever requested, or the header's default if the
// setting was removed. It uses the sizes that the leaders stored, plus 50% if the log cleaner may have
// rewritten the batches. It does not detect records that are retained for too long, and it does not
// track changes to broker-level settings.
//
// # lookups
//
// This checker detects lookups by timestamp or leader epoch that contradict a scan of the consumed
// records. It detects bounds of the local and the uploaded records that leave a gap or lie beyond
// the log. It also detects fetch sessions that differ from their shadow fetches.
//
// The scan omits records that may have been below the log start offset. If a fault can have lost
// records, only the lookups after that fault are checked, and the report has a note.
//
// # liveness
//
// This checker detects:
//   - clients that make no progress after the last healed mark, and operations that stay open
//     beyond its deadline;
//   - resources that remain after a clean shutdown, beyond the allowance in the mark;
//   - replicas that do not get back in sync;
//   - late responses after a prompt mark.
//
// Without a healed mark, the report has a note that progress was not checked.
//
// # quorum
//
// This checker detects:
//   - metadata that one controller served as committed and another controller replaced;
//   - two different entries with the same index and term on the controllers' disks;
//   - two active controllers in one term, even if both are the same node;
//   - nodes that build different metadata images for the same offset.
//
// It cannot see committed metadata that was never served, errors that all nodes share, or
// differences between nodes that were never observed at the same offset.
//
// # replication
//
// This checker detects:
//   - a leader epoch, including a controller epoch, that has two leaders or a leader that the
//     metadata did not elect, and leader epochs that decrease;
//   - ISR or ELR members that are not replicas or are in both sets, a leader outside the ISR, and a
//     non-empty ELR while the ISR is large enough;
//   - a clean election of a replica that is outside the ISR and ELR, whose log is damaged or is
//     missing records that were exposed as committed, or whose log is in doubt while another member
//     has more records;
//   - members that are dropped while the ISR is smaller than min.insync.replicas;
//   - followers that truncate committed records although their leader has a complete log;
//   - with durability "sync", members that a power loss would leave with fewer records than their
//     leader has exposed as committed.
//
// A replica counts as a member as soon as its leader asks the controller to add it. The checks
// of elections, drops and truncations need consecutive states, so a run records every state of the
// metadata log.
//
// # transactions
//
// This checker detects:
//   - transactions that are only partly committed at the end, or not committed although the commit
//     was acknowledged;
//   - input records that were processed by two committed transactions, or by none although later
//     records were processed;
//   - read_committed reads that omit committed records;
//   - producers that get a fatal error although they were neither replaced nor timed out;
//   - partitions that end with a producer epoch that a completed transaction has closed.
//
// The anomalies checker detects reads of aborted or open transactions. The checker assumes that
// clients compute correct results. It adds the skew of the clocks to the age of a transaction.
// If the history declares history.EventTxnTimedOut, a timeout also needs that event.
//
// # shares
//
// For a share group that starts at the earliest offset, this checker detects:
//
//   - a record that is delivered to a request that started after its acknowledgement was confirmed;
//   - a record that is delivered to a member while another member provably holds it;
//   - a record that is neither acknowledged nor at the delivery limit long after healing, or when
//     the group's start offset has passed it.
//
// An acknowledgement of a deleted record needs no lock. If the history declares
// history.EventShareSkipped, the group must have skipped that record.
//
// A delivery whose response was lost counts toward the limit. Each such fetch may therefore hide
// one missing delivery. The checker deadlines requires that the group advances.
//
// # tiers
//
// The objects of a store are too large for a history, so the run audits them and records the
// results. This checker reports:
//
//   - a root that names an object that was not written or is deleted, or objects that do not join;
//   - a name that was written with two contents;
//   - a replica that has removed records from its disk that are not in the store;
//   - a root whose start is below that of an earlier root;
//   - closed segments that are not uploaded, or objects that no root names, long after healing.
//
// The run records the objects' batches as scans, which log-order compares with the log. The other
// checkers treat tiered records like any others.
//
// # deadlines
//
// The run records the work that has missed its deadline, and this checker reports it. See package
// sim/internal/due.
//
// # beliefs
//
// The states of the nodes are too large for a history, so the run compares them with the truth and
// records the differences. This checker reports them. See package sim/internal/truth.
//
// # causes
//
// The run looks for the cause of each error that a client receives, and records the errors that have
// none. This checker reports them. See package sim/internal/causes.
//
// # Performance
//
// All checks except the searches take nearly linear time. Checking 100,000 operations takes about
// one second.
package linearizability
