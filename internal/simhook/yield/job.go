package yield

// Kind is a kind of background job.
type Kind string

// The kinds of jobs. The second group works on the object store, which all nodes share.
const (
	Load       Kind = "coordinator load"
	Cleaning   Kind = "cleaning"
	Reseal     Kind = "re-encryption"
	Scrub      Kind = "scrub"
	Repair     Kind = "repair"
	Move       Kind = "directory move"
	Retention  Kind = "retention"
	Truncation Kind = "truncation"
	Deletion   Kind = "replica deletion"

	Upload         Kind = "upload"
	RemoteRead     Kind = "remote read"
	RemoteDeletion Kind = "remote deletion"
	BackupCopy     Kind = "backup copy"
	BackupCut      Kind = "backup cut"
	BackupCheck    Kind = "backup verification"
	BackupExpiry   Kind = "backup expiry"
)

// All is the partition of a job that works on a whole topic. With the zero topic ID, the job works on
// all topics.
const All = -1
