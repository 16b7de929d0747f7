package quorum

import (
	"bytes"
	"slices"
	"time"

	"github.com/hashicorp/raft"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/cluster/raftmeta"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/internal/base/invariant"
)

// This file audits the responses to fetches and descriptions (KIP-595, KIP-630, KIP-836, KIP-919). Raft
// and the published image change concurrently, so a check that depends on them applies only if they are the
// same before and after.

// auditedFetchSize is a size that no bound on a fetch response is below.
const auditedFetchSize = 1024

func auditCode(what string, got int16, want kafka.ErrorCode) {
	invariant.Check(got == int16(want), "%s has the error code %d instead of %d", what, got, want)
}

func (l *loop) auditFetch(req *kmsg.FetchRequest) (check func(kmsg.Response), served func()) {
	want := kafka.ErrNone
	switch {
	case len(req.Topics) != 1 || len(req.Topics[0].Partitions) != 1 || req.Topics[0].Partitions[0].Partition != 0,
		req.Topics[0].Topic != kafka.MetadataTopicName && req.Topics[0].TopicID != kafka.MetadataTopicUUID:
		want = kafka.ErrInvalidRequest
	case req.ClusterID != nil && *req.ClusterID != l.cfg.Machine.ClusterID:
		want = kafka.ErrInconsistentClusterID
	}
	if want != kafka.ErrNone {
		return func(resp kmsg.Response) { auditCode("an invalid fetch", resp.(*kmsg.FetchResponse).ErrorCode, want) }, func() {}
	}
	p, node := &req.Topics[0].Partitions[0], req.ReplicaID
	if req.Version >= 15 {
		node = req.ReplicaState.ID
	}
	if l.audit.fetched == nil {
		l.audit.fetched = map[int32]int64{}
	}
	l.audit.fetched[node] = max(l.audit.fetched[node], p.FetchOffset)
	term, until := l.leadership, l.cfg.Clock.Mono().Add(time.Duration(req.MaxWaitMillis)*time.Millisecond)
	check = func(response kmsg.Response) {
		resp := response.(*kmsg.FetchResponse)
		if l.stop != nil && resp.ErrorCode != 0 {
			return
		}
		invariant.Check(resp.ErrorCode == 0 && len(resp.Topics) == 1 && len(resp.Topics[0].Partitions) == 1, "a valid fetch has no result")
		got := &resp.Topics[0].Partitions[0]
		invariant.Check(resp.Topics[0].Topic == req.Topics[0].Topic && resp.Topics[0].TopicID == req.Topics[0].TopicID, "a fetch response names another topic")
		if l.auditLeader(req, resp) {
			l.feed.auditRead(p, got, int(min(req.MaxBytes, p.PartitionMaxBytes)))
			empty := len(got.RecordBatches) == 0 && got.DivergingEpoch.EndOffset < 0 && got.SnapshotID.EndOffset < 0 && got.ErrorCode == 0
			invariant.Check(!empty || term == nil || term != l.leadership || metarecord.All(req) || l.cfg.Clock.Mono() >= until, "an empty fetch did not wait")
		}
	}
	return check, func() {
		o, listed := l.observers[observerKey{node, p.ReplicaDirectoryID}]
		invariant.Check(listed == (node >= 0), "node %d is an observer: %t", node, listed)
		invariant.Check(!listed || o.end == p.FetchOffset && (o.end < l.feed.next || o.caughtUp == o.fetched), "the position of observer %d is outdated", node)
	}
}

// auditLeader checks what a fetch response reports about the leader. It returns false if the fetch was
// rejected.
func (l *loop) auditLeader(req *kmsg.FetchRequest, resp *kmsg.FetchResponse) bool {
	asked, got := req.Topics[0].Partitions[0].CurrentLeaderEpoch, &resp.Topics[0].Partitions[0]
	leader, epoch, self := got.CurrentLeader.LeaderID, got.CurrentLeader.LeaderEpoch, l.cfg.Machine.NodeID
	served, watermark := got.ErrorCode == 0 || got.ErrorCode == int16(kafka.ErrOffsetOutOfRange), int64(-1)
	if served && l.leadership != nil {
		watermark = l.feed.next
	}
	invariant.Check(got.HighWatermark == watermark && got.LogStartOffset == l.feed.start, "a fetch reports the high watermark %d instead of %d, or a wrong start", got.HighWatermark, watermark)
	invariant.Check(served || len(got.RecordBatches) == 0, "a rejected fetch has records")
	invariant.Check(len(resp.Brokers) == 0 || resp.Brokers[0].NodeID == leader && resp.Brokers[0].Port > 0, "a fetch response has an endpoint that is not the leader's")
	leading := l.leadership != nil && l.raft().State() == raft.Leader && l.leadership.epoch == epoch
	_, following := l.raft().LeaderWithID()
	switch {
	case int32(l.raft().CurrentTerm()) != epoch:
		invariant.Check(epoch >= 0 && epoch < int32(l.raft().CurrentTerm()), "a fetch reports the epoch %d", epoch)
	case asked > epoch:
		auditCode("a fetch from a later epoch", got.ErrorCode, kafka.ErrUnknownLeaderEpoch)
	case asked >= 0 && asked < epoch:
		auditCode("a fetch from an earlier epoch", got.ErrorCode, kafka.ErrFencedLeaderEpoch)
	case leading:
		invariant.Check(served && leader == self, "the active controller rejects a fetch, or names node %d as the leader", leader)
	case leader >= 0 && leader != self && following != "":
		auditCode("a fetch from a follower", got.ErrorCode, kafka.ErrNotLeaderOrFollower)
	}
	return served
}

// auditRead checks that a fetch returns the records after a position that matches the log, and otherwise
// the place where the logs diverge or a snapshot.
func (f *feed) auditRead(p *kmsg.FetchRequestTopicPartition, got *kmsg.FetchResponseTopicPartition, limit int) {
	diverges, snapshot := got.DivergingEpoch.EndOffset >= 0, got.SnapshotID.EndOffset >= 0 || got.ErrorCode != 0
	first := len(f.batches)
	for first > 0 && f.batches[first-1].NextOffset > p.FetchOffset {
		first--
	}
	epoch := f.startEpoch // of the record before the offset
	if first < len(f.batches) && f.batches[first].BaseOffset < p.FetchOffset {
		epoch = f.batches[first].Epoch
	} else if first > 0 {
		epoch = f.batches[first-1].Epoch
	}
	if p.FetchOffset < f.start || p.FetchOffset > f.next || p.FetchOffset > 0 && epoch != p.LastFetchedEpoch {
		invariant.Check(len(got.RecordBatches) == 0, "a fetch at offset %d does not match the log, but has records", p.FetchOffset)
		f.auditMismatch(p, got, diverges, snapshot)
		return
	}
	invariant.Check(!diverges && !snapshot, "a fetch at offset %d matches the log, but is redirected", p.FetchOffset)
	rest, size := got.RecordBatches, 0
	for i, b := range f.batches[first:] {
		if size += len(b.Batch); len(rest) == 0 {
			invariant.Check(i > 0 && size > min(limit, auditedFetchSize), "a fetch at offset %d omits a batch that fits", p.FetchOffset)
			break
		}
		invariant.Check(bytes.HasPrefix(rest, b.Batch) && (i == 0 || size <= limit), "a fetch at offset %d has wrong batches or too many", p.FetchOffset)
		rest = rest[len(b.Batch):]
	}
	invariant.Check(len(rest) == 0, "a fetch has records that are not committed")
}

func (f *feed) auditMismatch(p *kmsg.FetchRequestTopicPartition, got *kmsg.FetchResponseTopicPartition, diverges, snapshot bool) {
	epoch, end := f.startEpoch, f.start // the last epoch that the observer may share
	for _, b := range f.batches {
		if b.Epoch <= p.LastFetchedEpoch {
			epoch, end = b.Epoch, b.NextOffset
		}
	}
	switch {
	case p.FetchOffset < f.start || p.LastFetchedEpoch < f.startEpoch:
		invariant.Check(snapshot && !diverges, "a fetch at offset %d is before the log, but gets no snapshot", p.FetchOffset)
	case p.FetchOffset > f.next && end == f.next:
		invariant.Check(!snapshot && !diverges, "a fetch at offset %d is ahead of the log, but is redirected", p.FetchOffset)
	default:
		invariant.Check(!snapshot && got.DivergingEpoch.Epoch == epoch && got.DivergingEpoch.EndOffset == min(end, p.FetchOffset),
			"a fetch at offset %d diverges at %+v, but epoch %d ends at %d", p.FetchOffset, got.DivergingEpoch, epoch, end)
	}
}

// auditedVoters returns the voters in Raft's order.
func (l *loop) auditedVoters() (voters []raft.ServerID) {
	for _, s := range l.raft().GetConfiguration().Configuration().Servers {
		if s.Suffrage == raft.Voter {
			voters = append(voters, s.ID)
		}
	}
	return voters
}

func (l *loop) auditDescribeQuorum(req *kmsg.DescribeQuorumRequest) func(kmsg.Response) {
	voters, img := l.auditedVoters(), l.cfg.Holder.Load()
	heard := slices.DeleteFunc(slices.Clone(voters), func(id raft.ServerID) bool { _, ok := l.progress.of(id); return !ok })
	return func(response kmsg.Response) {
		resp := response.(*kmsg.DescribeQuorumResponse)
		if len(req.Topics) != 1 || len(req.Topics[0].Partitions) != 1 {
			auditCode("an invalid DescribeQuorum", resp.ErrorCode, kafka.ErrInvalidRequest)
			return
		}
		got, asked := &resp.Topics[0].Partitions[0], &req.Topics[0]
		invariant.Check(resp.Topics[0].Topic == asked.Topic && got.Partition == asked.Partitions[0].Partition, "DescribeQuorum names another partition")
		switch {
		case asked.Topic != kafka.MetadataTopicName || got.Partition != 0:
			auditCode("DescribeQuorum for another partition", got.ErrorCode, kafka.ErrUnknownTopicOrPartition)
		case l.leadership == nil:
			auditCode("DescribeQuorum on a standby", got.ErrorCode, kafka.ErrNotLeaderOrFollower)
		case slices.Equal(voters, l.auditedVoters()) && img == l.cfg.Holder.Load():
			invariant.Check(got.ErrorCode == 0 && got.HighWatermark == l.feed.next && got.LeaderEpoch >= l.leadership.epoch, "DescribeQuorum has a wrong high watermark or epoch")
			l.auditVoters(resp, img, voters, heard)
			l.auditObservers(got.Observers, voters)
		}
	}
}

func (l *loop) auditVoters(resp *kmsg.DescribeQuorumResponse, img *metaimage.Image, voters, heard []raft.ServerID) {
	got, nodes := resp.Topics[0].Partitions[0].CurrentVoters, resp.Nodes
	invariant.Check(len(got) == len(voters), "DescribeQuorum lists %d of %d voters", len(got), len(voters))
	for i, v := range got {
		invariant.Check(raftmeta.ServerID(v.ReplicaID, v.ReplicaDirectoryID) == voters[i], "DescribeQuorum lists node %d instead of %s", v.ReplicaID, voters[i])
		switch {
		case v.ReplicaID == l.cfg.Machine.NodeID:
			invariant.Check(v.LogEndOffset == l.leadership.next && v.LastCaughtUpTimestamp != -1, "DescribeQuorum has a wrong position for the leader")
		case slices.Contains(heard, voters[i]):
			invariant.Check(v.LastFetchTimestamp != -1 && v.LogEndOffset >= l.feed.start && v.LogEndOffset <= l.feed.next, "DescribeQuorum has a wrong position for %s", voters[i])
		}
		if c := img.Controller(v.ReplicaID); c != nil {
			listed := len(nodes) > 0 && nodes[0].NodeID == v.ReplicaID && len(nodes[0].Listeners) == len(c.EndPoints) && nodes[0].Listeners[0].Host == c.EndPoints[0].Host
			invariant.Check(listed, "DescribeQuorum has no address for %s", voters[i])
			nodes = nodes[1:]
		}
	}
}

func (l *loop) auditObservers(got []replicaState, voters []raft.ServerID) {
	want := 0
	for key := range l.observers { //det:ok only counts
		if !slices.Contains(voters, raftmeta.ServerID(key.node, key.directory)) {
			want++
		}
	}
	invariant.Check(len(got) == want, "DescribeQuorum lists %d of %d observers", len(got), want)
	for i, o := range got {
		invariant.Check(i == 0 || got[i-1].ReplicaID < o.ReplicaID, "DescribeQuorum lists observer %d twice or out of order", o.ReplicaID)
		invariant.Check(l.observers[observerKey{o.ReplicaID, o.ReplicaDirectoryID}] == observer{o.LogEndOffset, o.LastFetchTimestamp, o.LastCaughtUpTimestamp},
			"DescribeQuorum has a wrong position for observer %d", o.ReplicaID)
	}
}

func (l *loop) auditDescribeCluster(req *kmsg.DescribeClusterRequest) func(kmsg.Response) {
	img := l.cfg.Holder.Load()
	return func(response kmsg.Response) {
		resp := response.(*kmsg.DescribeClusterResponse)
		switch req.EndpointType {
		case 1:
			auditCode("DescribeCluster for brokers", resp.ErrorCode, kafka.ErrMismatchedEndpointType)
		case 2:
			invariant.Check(resp.ErrorCode == 0 && resp.ClusterID == l.cfg.Machine.ClusterID && resp.EndpointType == 2, "DescribeCluster describes another cluster")
			leading := l.leadership != nil && l.raft().State() == raft.Leader && l.raft().CurrentTerm() == l.leadership.term
			invariant.Check(!leading || resp.ControllerID == l.cfg.Machine.NodeID, "the active controller names node %d as the controller", resp.ControllerID)
			for id, c := range img.Controllers() {
				listed := slices.ContainsFunc(resp.Brokers, func(b kmsg.DescribeClusterResponseBroker) bool {
					return b.NodeID == id && b.Host == c.EndPoints[0].Host
				})
				invariant.Check(listed || c.EndPoints[0].Name != l.cfg.Endpoints[0].Name || img != l.cfg.Holder.Load(), "DescribeCluster omits controller %d", id)
			}
		default:
			auditCode("DescribeCluster for an unknown type", resp.ErrorCode, kafka.ErrUnsupportedEndpointType)
		}
	}
}
