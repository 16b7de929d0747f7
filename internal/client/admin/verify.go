package admin

import (
	"context"
	"errors"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/moldau/moldau/internal/protocol/repairapi"
)

// The states of a verified replica.
const (
	ReplicaOK         = "ok"
	ReplicaRepaired   = "repaired"
	ReplicaRepairing  = "repairing"
	ReplicaNoGoodCopy = "no-good-copy"
	ReplicaDropped    = "records-dropped"
	ReplicaFailed     = "not-verified"
)

// stallsMax is the number of consecutive responses without progress after which a replica counts as
// not verified.
const stallsMax = 5

// VerifyOptions configures VerifyTopics.
type VerifyOptions struct {
	// Partitions selects partitions of each topic. If it is empty, all are verified.
	Partitions []int32
	// AcceptLoss drops the corrupt offsets of which no replica has a good copy.
	AcceptLoss bool
	// Progress, if not nil, is called before each partition.
	Progress func(topic string, partition int32)
}

// VerifiedPartition is the result of comparing the replicas of a partition.
type VerifiedPartition struct {
	Topic     string            `json:"topic"`
	Partition int32             `json:"partition"`
	Replicas  []VerifiedReplica `json:"replicas"`
	// Different lists the offsets at which two replicas have valid but different batches.
	Different repairapi.Ranges `json:"different,omitempty"`
}

// VerifiedReplica is the result of reading one replica.
type VerifiedReplica struct {
	Broker int32  `json:"broker"`
	State  string `json:"state"`
	// Start and End delimit the committed offsets on the broker's disk, and Bytes is their size.
	Start int64 `json:"start"`
	End   int64 `json:"end"`
	Bytes int64 `json:"bytes"`
	// Corrupt lists the offsets that were corrupt, and Missing those of which no good copy was available.
	Corrupt repairapi.Ranges `json:"corrupt,omitempty"`
	Missing repairapi.Ranges `json:"missing,omitempty"`
	// Unreachable lists the brokers that may have a good copy of Missing. -1 is the object store.
	Unreachable []int32 `json:"unreachable,omitempty"`
	Error       string  `json:"error,omitempty"`
}

// Sound reports whether all replicas were read, have no corruption left, and agree.
func (p *VerifiedPartition) Sound() bool {
	return len(p.Different) == 0 && !slices.ContainsFunc(p.Replicas, func(r VerifiedReplica) bool {
		return r.State != ReplicaOK && r.State != ReplicaRepaired && r.State != ReplicaDropped
	})
}

// VerifyTopics has the brokers verify the replicas of the named topics, or of all topics, and compares
// the replicas. The brokers repair the corruption that they find. The client's timeout limits each
// request and the wait for each repair. The error may be a *PartialError.
func (c *Client) VerifyTopics(ctx context.Context, o VerifyOptions, names ...string) ([]VerifiedPartition, error) {
	listing, cancel := context.WithTimeout(ctx, c.timeout)
	defer cancel()
	details, err := c.adm.ListTopicsWithInternal(listing, names...)
	if err != nil {
		return nil, RequestError(err, "")
	}
	var failed PartialError
	results := []VerifiedPartition{}
	for _, t := range details.Sorted() {
		if t.Err == nil && slices.ContainsFunc(o.Partitions, func(p int32) bool { return p < 0 || int(p) >= len(t.Partitions) }) {
			t.Err = kerr.UnknownTopicOrPartition
		}
		if t.Err != nil {
			failed.Add("topic "+t.Topic, t.Err, "")
			continue
		}
		for _, p := range t.Partitions.Sorted() {
			if len(o.Partitions) > 0 && !slices.Contains(o.Partitions, p.Partition) {
				continue
			}
			if o.Progress != nil {
				o.Progress(t.Topic, p.Partition)
			}
			result, err := c.verifyPartition(ctx, repairapi.Request{TopicID: t.ID, Partition: p.Partition}, p.Replicas, o.AcceptLoss)
			if err != nil {
				return nil, err
			}
			result.Topic = t.Topic
			results = append(results, result)
		}
	}
	return results, failed.Err()
}

// verifyPartition reads the replicas in step, so that it holds only one response of each.
func (c *Client) verifyPartition(ctx context.Context, id repairapi.Request, brokers []int32, acceptLoss bool) (VerifiedPartition, error) {
	result := VerifiedPartition{Partition: id.Partition}
	var readers []*replicaReader
	for _, b := range slices.Sorted(slices.Values(brokers)) {
		readers = append(readers, &replicaReader{c: c, id: id, VerifiedReplica: VerifiedReplica{Broker: b, State: ReplicaOK}})
	}
	for compared := int64(0); compared < math.MaxInt64; {
		var wg sync.WaitGroup
		for _, r := range readers {
			if r.next <= compared {
				wg.Go(func() { r.read(ctx) })
			}
		}
		wg.Wait()
		compared = math.MaxInt64
		for _, r := range readers {
			compared = min(compared, r.next)
		}
		var digests []repairapi.Digest
		for _, r := range readers {
			digests = append(digests, r.take(compared)...)
		}
		result.Different = repairapi.Differences(result.Different, digests)
	}
	for _, r := range readers {
		if r.State == ReplicaOK && len(r.Corrupt) > 0 {
			r.awaitRepair(ctx, acceptLoss)
		}
		if r.denied != nil || ctx.Err() != nil {
			return result, errors.Join(r.denied, ctx.Err())
		}
		result.Replicas = append(result.Replicas, r.VerifiedReplica)
	}
	return result, nil
}

// replicaReader pages through the digests of one replica.
type replicaReader struct {
	VerifiedReplica
	c       *Client
	id      repairapi.Request
	started bool
	next    int64 // math.MaxInt64 at the end
	stalls  int
	digests []repairapi.Digest // not yet compared
	denied  error
}

// request sends a request about the replica. After a failure the replica counts as not verified.
func (r *replicaReader) request(ctx context.Context, req repairapi.Request) (resp repairapi.Response, ok bool) {
	ctx, cancel := context.WithTimeout(ctx, r.c.timeout)
	defer cancel()
	req.TopicID, req.Partition = r.id.TopicID, r.id.Partition
	described, err := req.Encode().RequestWith(ctx, r.c.raw.Broker(int(r.Broker)))
	switch {
	case err != nil:
		err = RequestError(err, "")
	case described.ErrorCode == kerr.ClusterAuthorizationFailed.Code:
		err = codeError(described.ErrorCode, described.ErrorMessage)
		r.denied = err
	default:
		resp, err = repairapi.ParseResponse(described)
	}
	if err != nil {
		r.fail(err.Error())
	}
	return resp, err == nil
}

func (r *replicaReader) fail(reason string) {
	r.State, r.Error, r.next = ReplicaFailed, reason, math.MaxInt64
}

func (r *replicaReader) read(ctx context.Context) {
	resp, ok := r.request(ctx, repairapi.Request{Op: repairapi.OpDigest, From: r.next})
	if !ok {
		return
	}
	if !r.started { // later records would keep a busy partition from ever being complete
		r.started, r.Start, r.End = true, resp.Start, max(resp.End, resp.Start)
	}
	r.Bytes, r.digests = r.Bytes+resp.Bytes, append(r.digests, repairapi.ParseDigests(resp.Data)...)
	for _, x := range resp.Corrupt {
		r.Corrupt = r.Corrupt.Add(x.First, x.Last)
	}
	switch {
	case resp.Next >= r.End:
		r.next = math.MaxInt64
	case resp.Next > r.next:
		r.next, r.stalls = resp.Next, 0
	default:
		if r.stalls++; r.stalls >= stallsMax {
			r.fail("the log keeps changing while it is being read")
		}
	}
}

// take removes and returns the digests that start below an offset.
func (r *replicaReader) take(below int64) []repairapi.Digest {
	n := slices.IndexFunc(r.digests, func(d repairapi.Digest) bool { return d.Offset >= below })
	if n < 0 {
		n = len(r.digests)
	}
	taken := r.digests[:n:n]
	r.digests = r.digests[n:]
	return taken
}

// awaitRepair polls the broker until it has repaired the replica or has found that it cannot.
func (r *replicaReader) awaitRepair(ctx context.Context, acceptLoss bool) {
	timeout := time.After(r.c.timeout)
	req, done := repairapi.Request{Op: repairapi.OpStatus}, ReplicaRepaired
	for {
		status, ok := r.request(ctx, req)
		req = repairapi.Request{Op: repairapi.OpStatus}
		switch {
		case !ok:
			return
		case len(status.Corrupt) == 0:
			r.State = done
			return
		case len(status.Missing) > 0 && len(status.Unreachable) == 0 && acceptLoss && done != ReplicaDropped:
			req, done, r.Missing = repairapi.Request{Op: repairapi.OpAcceptLoss, Lost: status.Missing}, ReplicaDropped, status.Missing
			continue
		case len(status.Missing) > 0:
			r.State, r.Missing, r.Unreachable, r.Error = ReplicaNoGoodCopy, status.Missing, status.Unreachable, status.Problem
			return
		}
		select {
		case <-time.After(retryBackoff):
		case <-ctx.Done():
			return
		case <-timeout:
			r.State, r.Error = ReplicaRepairing, status.Problem
			return
		}
	}
}
