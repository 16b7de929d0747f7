package quorum

import (
	"net"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/cluster/raftmeta"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/simhook/bound"
)

// parkedFetch is a fetch that waits for records.
type parkedFetch struct {
	req   *kmsg.FetchRequest
	reply func(kmsg.Response)
	until clock.Mono
}

// fetchPartition returns the single partition of a metadata fetch, or nil if the request is for
// anything else.
func fetchPartition(req *kmsg.FetchRequest) *kmsg.FetchRequestTopicPartition {
	if len(req.Topics) != 1 || len(req.Topics[0].Partitions) != 1 || req.Topics[0].Partitions[0].Partition != 0 {
		return nil
	}
	t := &req.Topics[0]
	if req.Version >= 13 && t.TopicID != [16]byte(kafka.MetadataTopicUUID) || req.Version < 13 && t.Topic != kafka.MetadataTopicName {
		return nil
	}
	return &t.Partitions[0]
}

// fetchError returns a response with a top-level error.
func fetchError(req *kmsg.FetchRequest, code kafka.ErrorCode) kmsg.Response {
	resp := kmsg.NewPtrFetchResponse()
	resp.SetVersion(req.GetVersion())
	resp.ErrorCode = int16(code)
	return resp
}

// fetch serves an observer's Fetch of the metadata log (KIP-595). It returns only committed
// records. A diverged observer gets the diverging epoch, and an observer that is too far behind
// gets the snapshot id. A controller redirects the observer if it knows that another controller is
// active, or if it is not a voter.
func (l *loop) fetch(req *kmsg.FetchRequest, reply func(kmsg.Response)) {
	p := fetchPartition(req)
	if p == nil {
		reply(fetchError(req, kafka.ErrInvalidRequest))
		return
	}
	if req.ClusterID != nil && *req.ClusterID != l.cfg.Machine.ClusterID {
		reply(fetchError(req, kafka.ErrInconsistentClusterID))
		return
	}
	l.observe(req, p)
	l.releasePropagated()
	wait := time.Duration(max(req.MaxWaitMillis, 0)) * time.Millisecond
	f := parkedFetch{req: req, reply: reply, until: l.cfg.Clock.Mono().Add(wait)}
	switch {
	case l.needsConfirmation(f):
		l.afterConfirmation(req, func() { l.completeFetch(f) })
	case wait == 0 || l.fetchReady(req, p) || len(l.parked) >= parkedFetchMax:
		l.completeFetch(f)
	default:
		l.parked = append(l.parked, f)
	}
}

// needsConfirmation reports whether leadership must be confirmed before responding to a fetch. A
// broker that requests all committed records truncates its logs based on the response. A single
// voter needs no confirmation, because no other node can lead. Neither does a redirect to a snapshot,
// after which the broker fetches again. The confirming record could cause the next snapshot, which
// deletes the one that the broker must read.
func (l *loop) needsConfirmation(f parkedFetch) bool {
	if l.leadership == nil || !metarecord.All(f.req) || l.inst.Load().voters() <= 1 {
		return false
	}
	p := fetchPartition(f.req)
	pos, _, _ := l.feed.check(p.FetchOffset, p.LastFetchedEpoch)
	return pos != positionTooOld
}

// completeFetch responds to a fetch with the current state.
func (l *loop) completeFetch(f parkedFetch) { f.reply(l.fetchResponse(f.req, fetchPartition(f.req))) }

// fetchReady reports whether there is anything to return for a fetch.
func (l *loop) fetchReady(req *kmsg.FetchRequest, p *kmsg.FetchRequestTopicPartition) bool {
	if l.checkFetch(p) != kafka.ErrNone {
		return true
	}
	switch pos, _, _ := l.feed.check(p.FetchOffset, p.LastFetchedEpoch); pos {
	case positionAhead:
		return false
	case positionDiverges, positionTooOld:
		return true
	}
	bytesMin := max(int(req.MinBytes), 1)
	return l.feed.size(p.FetchOffset, bytesMin) >= bytesMin
}

// checkFetch returns the error code if this node does not serve the fetch.
func (l *loop) checkFetch(p *kmsg.FetchRequestTopicPartition) kafka.ErrorCode {
	leader, epoch := l.leader()
	if code := checkEpoch(p.CurrentLeaderEpoch, epoch); code != kafka.ErrNone {
		return code
	}
	if leader >= 0 && leader != l.cfg.Machine.NodeID || leader < 0 && !l.inst.Load().votes(l.cfg.self()) {
		return kafka.ErrNotLeaderOrFollower
	}
	return kafka.ErrNone
}

// checkEpoch compares an observer's leader epoch with this node's (KIP-320). A negative epoch is
// accepted, because the records are committed regardless of the leader.
func checkEpoch(requested, epoch int32) kafka.ErrorCode {
	switch {
	case requested < 0 || requested == epoch:
		return kafka.ErrNone
	case requested < epoch:
		return kafka.ErrFencedLeaderEpoch
	}
	return kafka.ErrUnknownLeaderEpoch
}

// fetchResponse builds the response from the current state.
func (l *loop) fetchResponse(req *kmsg.FetchRequest, p *kmsg.FetchRequestTopicPartition) kmsg.Response {
	resp := kmsg.NewPtrFetchResponse()
	resp.SetVersion(req.GetVersion())
	rt := kmsg.NewFetchResponseTopic()
	rt.Topic, rt.TopicID = req.Topics[0].Topic, req.Topics[0].TopicID
	rp := kmsg.NewFetchResponseTopicPartition()
	rp.HighWatermark, rp.LastStableOffset, rp.LogStartOffset = l.feed.next, l.feed.next, l.feed.start
	leader, epoch := l.leader()
	rp.CurrentLeader.LeaderID, rp.CurrentLeader.LeaderEpoch = leader, epoch
	if l.leadership == nil {
		rp.HighWatermark, rp.LastStableOffset = -1, -1 // unknown
	}
	rejected := l.checkFetch(p)
	switch pos, divergingEpoch, end := l.feed.check(p.FetchOffset, p.LastFetchedEpoch); { // positionAhead: nothing to return yet
	case rejected != kafka.ErrNone:
		rp.ErrorCode, rp.HighWatermark, rp.LastStableOffset = int16(rejected), -1, -1
	case pos == positionValid:
		rp.RecordBatches = l.feed.read(p.FetchOffset, fetchLimit(req, p))
	case pos == positionDiverges:
		rp.DivergingEpoch.Epoch, rp.DivergingEpoch.EndOffset = divergingEpoch, end
	case pos == positionTooOld:
		if id, ok := l.cfg.Store.Snapshots.Latest(); ok {
			rp.SnapshotID.EndOffset, rp.SnapshotID.Epoch = id.EndOffset, id.Epoch
		} else {
			rp.ErrorCode = int16(kafka.ErrOffsetOutOfRange)
		}
	}
	rt.Partitions = append(rt.Partitions, rp)
	resp.Topics = append(resp.Topics, rt)
	if req.Version >= 16 {
		resp.Brokers = l.leaderEndpoint(leader)
	}
	return resp
}

func fetchLimit(req *kmsg.FetchRequest, p *kmsg.FetchRequestTopicPartition) int {
	return int(max(min(req.MaxBytes, p.PartitionMaxBytes, bound.Of[int32]("quorum.fetch-bytes", fetchBytesMax, 1024, 4096)), 1))
}

// leaderEndpoint returns the active controller's endpoint, if known.
func (l *loop) leaderEndpoint(leader int32) []kmsg.FetchResponseBroker {
	b := kmsg.NewFetchResponseBroker()
	b.NodeID = leader
	if c := l.cfg.Holder.Load().Controller(leader); c != nil && len(c.EndPoints) > 0 {
		b.Host, b.Port = c.EndPoints[0].Host, int32(c.EndPoints[0].Port)
	} else if leader < 0 || !l.knownAddress(&b) {
		return nil
	}
	return []kmsg.FetchResponseBroker{b}
}

// knownAddress fills in the configured address of a controller that has not registered yet.
func (l *loop) knownAddress(b *kmsg.FetchResponseBroker) bool {
	if l.cfg.Addresses == nil {
		return false
	}
	for _, address := range l.cfg.Addresses(b.NodeID) {
		host, text, err := net.SplitHostPort(address)
		port, err2 := strconv.Atoi(text)
		if err == nil && err2 == nil {
			b.Host, b.Port = host, int32(port)
			return true
		}
	}
	return false
}

// leader returns the active controller, or -1 if this node knows of none, and the epoch.
func (l *loop) leader() (node, epoch int32) {
	r := l.raft()
	epoch = int32(r.CurrentTerm())
	_, id := r.LeaderWithID()
	if id == "" {
		return -1, epoch
	}
	node, _, err := raftmeta.ParseServerID(id)
	if err != nil || node == l.cfg.Machine.NodeID && l.leadership == nil && l.stalled {
		return -1, epoch
	}
	return node, epoch
}

// wakeFetches completes the parked fetches that are ready.
func (l *loop) wakeFetches() {
	l.completeParked(func(p parkedFetch) bool { return l.fetchReady(p.req, fetchPartition(p.req)) })
}

// expireFetches completes the parked fetches that have timed out, and returns the time until the
// next timeout.
func (l *loop) expireFetches(now clock.Mono) (next time.Duration) {
	l.completeParked(func(p parkedFetch) bool { return p.until <= now })
	next = time.Hour
	for _, p := range l.parked {
		next = min(next, p.until.Sub(now))
	}
	return next
}

func (l *loop) completeParked(due func(parkedFetch) bool) {
	kept := l.parked[:0]
	for _, p := range l.parked {
		switch {
		case !due(p):
			kept = append(kept, p)
		case l.needsConfirmation(p):
			l.afterConfirmation(p.req, func() { l.completeFetch(p) })
		default:
			l.completeFetch(p)
		}
	}
	clear(l.parked[len(kept):])
	l.parked = kept
}
