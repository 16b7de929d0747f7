// Package backupapi defines what brokers and their tools share about backups: the requests, the
// status, and the names of restore points in the object store.
//
// The requests have the envelope of package operation.
package backupapi

import (
	"github.com/moldau/moldau/internal/protocol/extension"
	"github.com/moldau/moldau/internal/protocol/operation"
)

// DrillProperty is the cluster-wide broker property that marks a restored cluster as a drill.
const DrillProperty = "moldau.drill"

// The requests of clients. OpStatus and OpList require Describe on the cluster, and the others
// require Alter. OpPlan and OpRead also require Read on the topic.
const (
	OpStatus operation.Op = extension.OpBackupStatus // no body; returns a Status
	OpList   operation.Op = extension.OpBackupList   // no body; returns []Point
	OpNow    operation.Op = extension.OpBackupNow    // takes a Now; returns a Status
	OpVerify operation.Op = extension.OpBackupVerify // takes a Verify; returns a Verification
	OpPlan   operation.Op = extension.OpRestorePlan  // takes a PlanRequest; returns a Plan
	OpRead   operation.Op = extension.OpRestoreRead  // takes a Read; returns Batches
)

// Status describes the backups of a cluster.
type Status struct {
	Enabled bool `json:"enabled"`
	// Coordinator is the broker that takes the cuts.
	Coordinator int32 `json:"coordinator"`
	IntervalMs  int64 `json:"intervalMs"`
	// RetentionMs is the cluster's retention of restore points, and EnabledBy lists the brokers that
	// have declared moldau.backup.enable=true.
	RetentionMs int64   `json:"retentionMs,omitempty"`
	EnabledBy   []int32 `json:"enabledBy,omitempty"`
	// Newest is the newest restore point, and NewestWhole is the newest that is whole.
	Newest      *Point `json:"newest,omitempty"`
	NewestWhole *Point `json:"newestWhole,omitempty"`
	// AgeMs is the age of NewestWhole, or -1 if there is none.
	AgeMs int64 `json:"ageMs"`
	// Missing names some of the partitions that Newest does not cover.
	Missing []string `json:"missing,omitempty"`
	// UploadedBytes is the progress of the backup that is being taken.
	UploadedBytes int64 `json:"uploadedBytes"`
	// Error is the reason why the last backup failed or was partial. Failures counts the failures.
	Error    string `json:"error,omitempty"`
	Failures uint64 `json:"failures"`
	// VerifiedMs is the time of the coordinator's last verification, or 0. VerifyError describes the
	// damage that was last found, or why that verification could not read the backup.
	VerifiedMs  int64  `json:"verifiedMs,omitempty"`
	VerifyError string `json:"verifyError,omitempty"`
	// Wanted is set in the response to OpNow. Every restore point with at least this sequence
	// number begins after the request.
	Wanted int64 `json:"wanted,omitempty"`
	// Restoring names the topics whose restore is not finished.
	Restoring []string `json:"restoring,omitempty"`
	// RetentionPaused is the value of moldau.retention.paused.
	RetentionPaused bool `json:"retentionPaused"`
}

// Now requests a backup without waiting for the interval.
type Now struct {
	// Full uploads all logs again, instead of only their new records.
	Full bool `json:"full"`
}

// Verify starts a verification, or polls the verification with the same ID.
type Verify struct {
	ID uint64 `json:"id"`
	// Point is set only in the first request.
	Point *Point `json:"point,omitempty"`
}

// Verification is the progress or the result of a verification.
type Verification struct {
	Point      Point `json:"point"`
	Done       bool  `json:"done"`
	Partitions int   `json:"partitions"`
	Bytes      int64 `json:"bytes"`
	TotalBytes int64 `json:"totalBytes"`
	// Missing names some of the partitions that a partial restore point does not cover.
	Missing []string `json:"missing,omitempty"`
	// Problems describes the first objects that are missing or corrupt.
	Problems []string `json:"problems,omitempty"`
}
