package durable

// Promise names the guarantee that a Sync or SyncDir provides: the rule that would be broken if the
// sync were skipped. Every sync that is not rebuildable goes through Files.Sync or Files.SyncDir,
// so that a test can skip any of them by name.
type Promise uint8

const (
	// PromiseSegment guarantees that a batch is on stable storage before D covers it (F4, P1).
	PromiseSegment Promise = iota
	// PromiseSegmentEntry guarantees that a new segment's directory entry is durable before D
	// covers its batches (F4).
	PromiseSegmentEntry
	// PromiseCommit guarantees that a journal commit is on stable storage before D covers its
	// entries, and before a log start offset is acknowledged (F4, P4, L7).
	PromiseCommit
	// PromiseBlockContents guarantees that a journal block's length and first page are durable
	// before commits are written to it.
	PromiseBlockContents
	// PromiseBlockEntry guarantees that a journal block's directory entry is durable before commits
	// are written to it. It also guarantees the rules of package witness.
	PromiseBlockEntry
	// PromiseRecycleSegment guarantees that the segments durably hold a journal block's entries
	// before the block is reused.
	PromiseRecycleSegment
	// PromiseRecycleEntry guarantees that the directory entries of those segments are durable
	// before the block is reused.
	PromiseRecycleEntry
	// PromiseMarksContents guarantees that the newest marks are in moldau.marks before a block is
	// reused, and that they cover only durable data.
	PromiseMarksContents
	// PromiseMarksEntry guarantees that the directory entry of moldau.marks is durable before a
	// block is reused.
	PromiseMarksEntry
	// PromiseCutCommit guarantees that S is lowered and older journal entries are void before the
	// files are truncated (F3).
	PromiseCutCommit
	// PromiseBegunContents guarantees that the producer state below the start of a restarting log
	// is on stable storage before the old log is voided, so that a retried batch is not mistaken
	// for a new batch.
	PromiseBegunContents
	// PromiseBegunEntry guarantees that the directory entry of that producer state file is durable
	// before the old log is voided.
	PromiseBegunEntry
	// PromiseCutLength guarantees that the truncated segment's length is durable before freed
	// offsets are reused (F3).
	PromiseCutLength
	// PromiseCutEntries guarantees that the removal of later segments and of the old leader epoch
	// file is durable before freed offsets are reused (F3).
	PromiseCutEntries
	// PromiseFolderContents guarantees that partition.metadata is durable before a partition is
	// used (P1).
	PromiseFolderContents
	// PromiseFolderEntries guarantees that the entries of the partition directory are durable
	// before the partition is used.
	PromiseFolderEntries
	// PromiseFolderName guarantees that the partition directory's own entry is durable before the
	// partition is used. It also guarantees that a stray directory's new name is durable before its
	// log is truncated to zero.
	PromiseFolderName
	// PromiseUnclean guarantees that .kafka_cleanshutdown is durably removed before anything
	// changes (section 5).
	PromiseUnclean
	// PromiseCleanFiles guarantees that everything is on stable storage before .kafka_cleanshutdown
	// is written.
	PromiseCleanFiles
	// PromiseCleanContents guarantees that the contents of .kafka_cleanshutdown are durable before
	// its name.
	PromiseCleanContents
	// PromiseCleanName guarantees that .kafka_cleanshutdown is durable when Close returns.
	PromiseCleanName
	// PromiseStandingContents guarantees that a standing is durable before recovery changes the log
	// (section 5).
	PromiseStandingContents
	// PromiseStandingEntry guarantees that the standing file's directory entry is durable before
	// recovery changes the log.
	PromiseStandingEntry
	// PromiseRecovered guarantees that the data that recovery kept is durable before D covers it.
	PromiseRecovered
	// PromiseRecoveredEntries guarantees that the directory entries of the recovered files are
	// durable before D covers them.
	PromiseRecoveredEntries
	// PromiseReplayed guarantees that the journal that recovery found is durable before D covers
	// the replayed entries (section 5).
	PromiseReplayed
	// PromiseTailsBody guarantees that the body of recovery's own commit is durable before its
	// header, so that a crash leaves all of the commit or none. A partial commit would make
	// replicas doubtful that had no writes in flight (section 5).
	PromiseTailsBody
	// PromiseTails guarantees that recovery's own commit is durable before D covers its entries.
	PromiseTails
	// PromiseCleaned guarantees that the files of a cleaned segment are durable before it replaces
	// other segments (P1).
	PromiseCleaned
	// PromiseSwap guarantees that the .swap name, from which recovery resumes the exchange, is
	// durable before the other segments are removed.
	PromiseSwap
	// PromiseSwapped guarantees that the replaced segments are durably removed before the new
	// segment gets its final name, after which nothing shows that there was an exchange.
	PromiseSwapped
	// PromiseAborts guarantees that the transaction index has every aborted transaction below the
	// newest marks, because recovery does not look for markers there.
	PromiseAborts
	// PromiseAbortsEntry guarantees the same for the directory entry of the transaction index.
	PromiseAbortsEntry

	PromiseCount
)

// promiseNames holds the name of each Promise.
var promiseNames = [PromiseCount]string{
	"segment", "segment-entry", "commit", "block-contents", "block-entry",
	"recycle-segment", "recycle-entry", "marks-contents", "marks-entry",
	"cut-commit", "begun-contents", "begun-entry", "cut-length", "cut-entries",
	"folder-contents", "folder-entries", "folder-name",
	"unclean", "clean-files", "clean-contents", "clean-name",
	"standing-contents", "standing-entry", "recovered", "recovered-entries",
	"replayed", "tails-body", "tails", "cleaned", "swap", "swapped", "aborts", "aborts-entry",
}

func (s Promise) String() string { return promiseNames[s] }
