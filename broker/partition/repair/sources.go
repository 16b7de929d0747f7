package repair

import (
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir"
	"github.com/moldau/moldau/internal/base/waits"
	"github.com/moldau/moldau/internal/protocol/repairapi"
)

const (
	// pieceBytes is the size of the batches in one read or response.
	pieceBytes = 1 << 20
	// backupTimeout limits a read of the backup, which downloads its index and a whole extent.
	backupTimeout = time.Minute
	// objectStore stands for the object store in a list of brokers.
	objectStore = -1
)

// request sends a request about the replica to another broker. ok is false if it failed.
func (a *attempt) request(broker int32, req repairapi.Request) (resp repairapi.Response, ok bool) {
	if slices.Contains(a.unreachable, broker) {
		return resp, false
	}
	req.TopicID, req.Partition = a.h.ID.Topic, a.h.ID.Partition
	if r := a.s.requestAll([]int32{broker}, []repairapi.Request{req}, requestTimeout)[0]; r != nil {
		return *r, true
	}
	a.unreachable = append(a.unreachable, broker)
	return resp, false
}

// waits returns the sources that have not responded.
func (a *attempt) waits() (causes []waits.Cause) {
	for _, source := range a.unreachable {
		if source == objectStore {
			causes = append(causes, waits.Cause{Reason: waits.ObjectStore, Topic: a.h.Topic})
		} else {
			causes = append(causes, waits.Cause{Reason: waits.Broker, Topic: a.h.Topic, Peer: fmt.Sprint(source)})
		}
	}
	return causes
}

// requestAll sends one request to each broker concurrently. The response to a failed request is nil.
func (s *Service) requestAll(brokers []int32, requests []repairapi.Request, timeout time.Duration) []*repairapi.Response {
	type reply struct {
		index int
		resp  kmsg.Response
	}
	replies := make(chan reply, len(brokers))
	for i, broker := range brokers {
		s.cfg.Send(broker, requests[i].Encode(), func(r kmsg.Response) { replies <- reply{i, r} })
	}
	timer := s.cfg.Clock.NewTimer(timeout)
	defer timer.Stop()
	responses := make([]*repairapi.Response, len(brokers))
	for range brokers {
		select {
		case r := <-replies:
			if described, is := r.resp.(*kmsg.DescribeClusterResponse); is {
				if resp, err := repairapi.ParseResponse(described); err == nil {
					responses[r.index] = &resp
				}
			}
		case <-timer.C():
			return responses
		case <-s.cfg.Stop:
			return responses
		}
	}
	return responses
}

// copied is the copy of a range of offsets.
type copied struct {
	batches []byte // empty if the offsets are deleted or missing
	next    int64  // the offset after the range
	missing bool   // the offsets are not deleted, and no source has a good copy
	// compacted is set if the batches may have other records than this log had.
	compacted bool
}

// copyOf returns the copy of a range that starts at from and ends at or below upTo. It tries the other
// replicas, tiered storage, and then the backup. Only the last batch may extend beyond upTo.
func (a *attempt) copyOf(from, upTo int64, maxBytes int) copied {
	resume := upTo
	for _, b := range a.peers() {
		resp, ok := a.request(b, repairapi.Request{Op: repairapi.OpCopy, From: from, MaxBytes: maxBytes})
		if !ok {
			continue
		}
		if c := a.acceptFromPeer(&resp, from, upTo); len(c.batches) > 0 {
			c.compacted = (resp.Compacted || a.compactedAt(from)) && upTo > a.v.Start
			return c
		}
		if resp.Next > from {
			resume = min(resume, resp.Next)
		}
	}
	if start := a.logStart(); from < start {
		return copied{next: min(upTo, start)}
	}
	if c := a.accept(a.readRemote(from, maxBytes), from, upTo); len(c.batches) > 0 {
		return c
	}
	batches, next := a.readBackup(from)
	if c := a.accept(batches, from, upTo); len(c.batches) > 0 {
		c.compacted = a.compactedAt(from)
		return c
	}
	if next > from {
		resume = min(resume, next)
	}
	return copied{next: resume, missing: true}
}

// logStart returns the offset below which records are deleted. A tiered log's local start does not delete
// them, and other replicas would take an empty batch in their place for a good copy.
func (a *attempt) logStart() int64 { return logStart(a.v, a.partition().Root) }

func logStart(v *logdir.CleanView, root *metarecord.Root) int64 {
	if root == nil || !root.Tiered || (root.Next() < v.Start && v.Start <= root.Since) { // deleted before tiering began
		return v.Start
	}
	return min(v.Start, root.Start)
}

// compactedAt reports whether a copy of the offsets from this one on may have other records than this log.
func (a *attempt) compactedAt(from int64) bool { return a.h.Settings().Compacted || a.v.Cleaned > from }

// readBackup returns the backup's batches from an offset on, and the next offset at which it may have
// others. The backup has them under the same topic ID, but perhaps from another leader epoch.
func (a *attempt) readBackup(from int64) (batches []byte, next int64) {
	if slices.Contains(a.unreachable, objectStore) {
		return nil, 0
	}
	batches, next, err := a.s.cfg.Backup(a.h.ID, from, backupTimeout)
	if err != nil {
		a.unreachable = append(a.unreachable, objectStore)
	}
	return batches, next
}

// accept returns the batches that can stand in this log at the offset from and start below upTo. The
// checks are repeated here, because the source may have diverged from this log or misread its disk.
func (a *attempt) accept(batches []byte, from, upTo int64) (c copied) {
	batches = a.v.Valid(batches, from)
	size := 0
	for c.next = from; size < len(batches) && c.next < upTo; {
		h, _ := batch.ParseHeader(batches[size:]) // Valid has parsed it
		size, c.next = size+h.Size(), h.NextOffset()
	}
	c.batches = batches[:size]
	return c
}

// acceptFromPeer is like accept, for the response of another replica. That replica may have replaced corrupt
// batches below its local start with empty ones, which are no copy of the records of a tiered log.
func (a *attempt) acceptFromPeer(resp *repairapi.Response, from, upTo int64) copied {
	c := a.accept(resp.Data, from, upTo)
	if root := a.partition().Root; root == nil || !root.Tiered {
		return c
	}
	for rest := c.batches; len(rest) > 0; {
		var h batch.Header
		h, _, rest, _ = batch.Next(rest) // accept has verified it
		if h.Count == 0 && h.BaseOffset < resp.Start && h.NextOffset() > a.logStart() {
			return a.accept(c.batches, from, h.BaseOffset)
		}
	}
	return c
}

// readRemote returns the batches from an offset on if the object store has them.
func (a *attempt) readRemote(from int64, maxBytes int) []byte {
	root := a.partition().Root
	if root == nil || from < root.Start || from >= root.End || slices.Contains(a.unreachable, objectStore) {
		return nil
	}
	plan := seglog.ReadPlan{From: from, UpTo: root.End, MaxBytes: maxBytes, AtLeastOne: true, Start: seglog.Unknown(), End: seglog.Unknown()}
	e, _ := a.s.cfg.Remote(root, plan, requestTimeout) // the reader logs its errors
	if e == nil {
		a.unreachable = append(a.unreachable, objectStore)
		return nil
	}
	defer e.Release()
	b := make([]byte, e.Len)
	n, _ := e.File.ReadAt(b, e.Off) // the caller verifies the bytes
	return b[:n]
}
