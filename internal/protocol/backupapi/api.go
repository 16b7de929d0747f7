// Package backupapi defines what brokers and their tools share about backups: the requests, the
// status, and the names of restore points in the object store.
//
// Kafka's protocol has no request for backups. A backup request is a DescribeCluster request with
// a tagged field, which holds an Op and a JSON body. Other brokers ignore that field.
package backupapi

import (
	"encoding/json"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/protocol/extension"
)

// DrillProperty is the cluster-wide broker property that marks a restored cluster as a drill.
const DrillProperty = "moldau.drill"

// Op is the kind of a request.
type Op byte

// The requests of clients. OpStatus and OpList require Describe on the cluster, and the others
// require Alter. OpPlan and OpRead also require Read on the topic.
const (
	OpStatus Op = extension.OpBackupStatus // no body; returns a Status
	OpList   Op = extension.OpBackupList   // no body; returns []Point
	OpNow    Op = extension.OpBackupNow    // takes a Now; returns a Status
	OpVerify Op = extension.OpBackupVerify // takes a Verify; returns a Verification
	OpPlan   Op = extension.OpRestorePlan  // takes a PlanRequest; returns a Plan
	OpRead   Op = extension.OpRestoreRead  // takes a Read; returns Batches
	// OpInternal is the first of the requests between brokers, which require ClusterAction.
	OpInternal Op = extension.OpBackupPing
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

// ErrUnsupported means that a broker ignored a backup request.
var ErrUnsupported = errors.New("the broker does not support backups")

// NewRequest returns a request. body must be encodable as JSON.
func NewRequest(op Op, body any) *kmsg.DescribeClusterRequest {
	req := kmsg.NewPtrDescribeClusterRequest()
	req.UnknownTags.Set(extension.TagBackup, append([]byte{byte(op)}, encode(body)...))
	return req
}

// ParseRequest returns the Op and the body of a request. ok is false if it is no backup request.
func ParseRequest(req *kmsg.DescribeClusterRequest) (op Op, body []byte, ok bool) {
	value := extension.Value(&req.UnknownTags, extension.TagBackup)
	if len(value) == 0 {
		return 0, nil, false
	}
	return Op(value[0]), value[1:], true
}

// NewResponse returns a successful response. result must be encodable as JSON.
func NewResponse(result any) *kmsg.DescribeClusterResponse {
	resp := kmsg.NewPtrDescribeClusterResponse()
	resp.UnknownTags.Set(extension.TagBackup, encode(result))
	return resp
}

// ParseResponse decodes a response into result, or returns its error message.
func ParseResponse(resp *kmsg.DescribeClusterResponse, result any) error {
	switch value := extension.Value(&resp.UnknownTags, extension.TagBackup); {
	case resp.ErrorCode != 0 && resp.ErrorMessage != nil:
		return errors.New(*resp.ErrorMessage)
	case resp.ErrorCode != 0:
		return fmt.Errorf("the backup request failed with error code %d", resp.ErrorCode)
	case value == nil:
		return ErrUnsupported
	default:
		return json.Unmarshal(value, result)
	}
}

func encode(v any) []byte {
	b, err := json.Marshal(v)
	if err != nil {
		panic("backupapi: " + err.Error())
	}
	return b
}
