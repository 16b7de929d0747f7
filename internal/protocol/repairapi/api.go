// Package repairapi defines the requests with which brokers repair each other's replicas, and with
// which tools verify replicas.
//
// Kafka's protocol has no such requests. A repair request is a DescribeCluster request with a tagged
// field that holds a Request as JSON. Other brokers ignore that field.
package repairapi

import (
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/protocol/extension"
)

// Op is the kind of a request.
type Op string

const (
	// OpStatus returns the known corruption of a replica. It requires Describe on the cluster.
	OpStatus Op = extension.OpRepairStatus
	// OpDigest verifies the committed batches from an offset on, and returns their Digests. It requires
	// Alter on the cluster.
	OpDigest Op = extension.OpRepairDigest
	// OpAcceptLoss lets a replica drop corrupt offsets of which no replica has a good copy. It requires
	// Alter on the cluster.
	OpAcceptLoss Op = extension.OpRepairAcceptLoss
	// OpCopy returns verified batches as they are stored. It requires ClusterAction.
	OpCopy Op = extension.OpRepairCopy
	// OpCleaned returns the offsets up to which the broker has compacted Logs. It requires ClusterAction.
	OpCleaned Op = extension.OpRepairCleaned
)

// Request is a request about one replica of the receiving broker.
type Request struct {
	Op        Op       `json:"op"`
	TopicID   [16]byte `json:"topicId"`
	Partition int32    `json:"partition"`
	// From is the first offset for OpDigest and OpCopy.
	From int64 `json:"from,omitempty"`
	// MaxBytes limits the batches of OpCopy, except for the first.
	MaxBytes int `json:"maxBytes,omitempty"`
	// Whole means that OpCopy is part of a copy of the whole log. The broker then postpones
	// the compaction of that log.
	Whole bool `json:"whole,omitempty"`
	// Lost lists the offsets for OpAcceptLoss.
	Lost Ranges `json:"lost,omitempty"`
	// Logs lists the replicas for OpCleaned, which ignores TopicID and Partition.
	Logs []Log `json:"logs,omitempty"`
}

// Log identifies a replica of the receiving broker.
type Log struct {
	TopicID   [16]byte `json:"topicId"`
	Partition int32    `json:"partition"`
}

// Response describes a replica.
type Response struct {
	// Start and End delimit the offsets on the broker's disk. For OpDigest, End is the high watermark.
	Start int64 `json:"start"`
	End   int64 `json:"end"`
	// Corrupt lists the offsets whose bytes are known to be corrupt. For OpDigest it lists those that
	// the request has skipped, even if they have since been repaired.
	Corrupt Ranges `json:"corrupt,omitempty"`
	// Missing lists the corrupt offsets of which no good copy is available.
	Missing Ranges `json:"missing,omitempty"`
	// Unreachable lists the brokers that may have a copy of Missing but did not respond.
	Unreachable []int32 `json:"unreachable,omitempty"`
	// Problem is the reason why the last attempts at a repair failed, if it is not Missing.
	Problem string `json:"problem,omitempty"`

	// Next is the offset at which the next request continues. For OpCopy it is set only if there are no
	// batches, and it is the next offset of which the replica may have a good copy.
	Next int64 `json:"next,omitempty"`
	// Bytes is the number of bytes that OpDigest has verified.
	Bytes int64 `json:"bytes,omitempty"`
	// Compacted reports whether compaction may have removed records from the result of OpCopy.
	Compacted bool `json:"compacted,omitempty"`
	// Version changes when the log is truncated or compacted, and when its broker restarts. It is
	// empty if the log changed during the request.
	Version string `json:"version,omitempty"`
	// Aborted holds the transaction index entries for the result of OpCopy.
	Aborted []byte `json:"aborted,omitempty"`
	// Cleaned is the result of OpCleaned, in the order of the request.
	Cleaned []int64 `json:"cleaned,omitempty"`
	// Data holds the batches of OpCopy or the encoded Digests of OpDigest.
	Data []byte `json:"-"`
}

// Range is a range of offsets. Both ends are inclusive.
type Range struct {
	First int64 `json:"first"`
	Last  int64 `json:"last"`
}

// Ranges is an ascending list of disjoint ranges.
type Ranges []Range

// Add appends the offsets from first to last, which must not start before the last range.
func (r Ranges) Add(first, last int64) Ranges {
	if n := len(r); n > 0 && first <= r[n-1].Last+1 {
		r[n-1].Last = max(r[n-1].Last, last)
		return r
	}
	return append(r, Range{first, last})
}

// Covers reports whether one of the ranges includes all offsets from first to last.
func (r Ranges) Covers(first, last int64) bool {
	for _, x := range r {
		if x.First <= first && last <= x.Last {
			return true
		}
	}
	return false
}

// Count returns the number of offsets.
func (r Ranges) Count() (n int64) {
	for _, x := range r {
		n += x.Last - x.First + 1
	}
	return n
}

// String returns a list such as "7,20-29".
func (r Ranges) String() string {
	parts := make([]string, len(r))
	for i, x := range r {
		if parts[i] = strconv.FormatInt(x.First, 10); x.Last > x.First {
			parts[i] += "-" + strconv.FormatInt(x.Last, 10)
		}
	}
	return strings.Join(parts, ",")
}

// ErrUnsupported means that a broker ignored a repair request.
var ErrUnsupported = errors.New("the broker does not support the verification and repair of replicas")

// Encode returns the Kafka request that carries r.
func (r Request) Encode() *kmsg.DescribeClusterRequest {
	req := kmsg.NewPtrDescribeClusterRequest()
	text, _ := json.Marshal(r) // a plain struct
	req.UnknownTags.Set(extension.TagRepair, text)
	return req
}

// ParseRequest returns the repair request that req carries. ok is false if it carries none.
func ParseRequest(req *kmsg.DescribeClusterRequest) (r Request, ok bool, err error) {
	text := extension.Value(&req.UnknownTags, extension.TagRepair)
	if text == nil {
		return r, false, nil
	}
	return r, true, json.Unmarshal(text, &r)
}

// Encode returns the Kafka response that carries r.
func (r *Response) Encode() *kmsg.DescribeClusterResponse {
	resp := kmsg.NewPtrDescribeClusterResponse()
	text, _ := json.Marshal(r) // a plain struct
	resp.UnknownTags.Set(extension.TagRepair, text)
	if len(r.Data) > 0 {
		resp.UnknownTags.Set(extension.TagRepairData, r.Data)
	}
	return resp
}

// ParseResponse returns the repair response that resp carries, or its error message.
func ParseResponse(resp *kmsg.DescribeClusterResponse) (r Response, err error) {
	switch text := extension.Value(&resp.UnknownTags, extension.TagRepair); {
	case resp.ErrorCode != 0 && resp.ErrorMessage != nil:
		return r, errors.New(*resp.ErrorMessage)
	case resp.ErrorCode != 0:
		return r, fmt.Errorf("the request failed with error code %d", resp.ErrorCode)
	case text == nil:
		return r, ErrUnsupported
	default:
		r.Data = extension.Value(&resp.UnknownTags, extension.TagRepairData)
		err = json.Unmarshal(text, &r)
		return r, err
	}
}
