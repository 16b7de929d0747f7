package uplink

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/cluster/raftmeta"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/broker/metadata/mixed"
	"github.com/moldau/moldau/broker/partition/replica"
	"github.com/moldau/moldau/broker/storage/batch"
)

// This file connects the broker to Apache Kafka's controllers. Their leader also sends records that are not
// committed, and requires its epoch in each request.

const (
	// kraftFetchVersion is the first version with which a waiting fetch ends when the high watermark moves.
	kraftFetchVersion = 18
	// kraftAPIVersions is the highest version of ApiVersions in Kafka 4.3.
	kraftAPIVersions = 4
	// noReplica is the replica ID of all fetches. With its own ID, a broker that has the ID of a voter by
	// mistake would acknowledge records in that voter's name.
	noReplica = -1
	// activeKey is the key of the only heartbeat target. Kafka's standby controllers have no use for heartbeats.
	activeKey = "active"
)

// uncommitted holds the fetched batches at and above the high watermark. They continue the published image.
type uncommitted struct {
	batches       []byte
	next          int64 // the offset after them
	epoch         int32 // of the last of them
	highWatermark int64
}

// ErrNotKRaft is an error of CheckKRaft.
var ErrNotKRaft = errors.New("the node is not an Apache Kafka controller")

// CheckKRaft returns an error unless the node is a Kafka controller that supports the broker's requests.
func (c *Client) CheckKRaft(timeout time.Duration) error {
	req := kmsg.NewPtrApiVersionsRequest()
	req.SetVersion(kraftAPIVersions)
	req.ClientSoftwareName, req.ClientSoftwareVersion = kafka.BrokerClientID, "1"
	resp, err := c.RoundTrip(req, timeout)
	if err != nil {
		return err
	}
	r := resp.(*kmsg.ApiVersionsResponse)
	fetches := func(k kmsg.ApiVersionsResponseApiKey) bool {
		return k.ApiKey == kmsg.Fetch.Int16() && k.MaxVersion >= kraftFetchVersion
	}
	votes := func(k kmsg.ApiVersionsResponseApiKey) bool { return k.ApiKey == kmsg.Vote.Int16() }
	switch {
	case r.ErrorCode == 0 && !slices.ContainsFunc(r.ApiKeys, votes):
		return ErrNotKRaft
	case !slices.ContainsFunc(r.ApiKeys, fetches):
		return mixed.Reject([]string{"the controller is older than Kafka 4.3: upgrade Kafka"})
	}
	return nil
}

// checkKRaft verifies that the node on l is a Kafka controller of this node's cluster. Heartbeats and forwarded
// requests carry no cluster ID.
func (u *Uplink) checkKRaft(l *link) error {
	if err := (&Client{l.client}).CheckKRaft(requestTimeout); err != nil {
		return fmt.Errorf("%s: %w", l.addr, err)
	}
	// The controller checks the cluster ID first, and then rejects the missing partition.
	probe := kmsg.NewPtrFetchRequest()
	probe.SetVersion(kraftFetchVersion)
	probe.ClusterID = &u.cfg.ClusterID
	resp, err := l.roundTrip(probe, requestTimeout)
	if err == nil && kafka.ErrorCode(resp.(*kmsg.FetchResponse).ErrorCode) == kafka.ErrInconsistentClusterID {
		return foreignError{l.addr, u.cfg.ClusterID}
	}
	return err
}

// kraftRequest returns a fetch of the records that follow an offset, which has the given epoch.
func (u *Uplink) kraftRequest(last int64, lastEpoch int32) *kmsg.FetchRequest {
	req := u.fetchRequest(last, lastEpoch)
	req.SetVersion(kraftFetchVersion)
	req.ReplicaState.ID = noReplica
	req.Topics[0].Partitions[0].CurrentLeaderEpoch = max(u.quorumEpoch.Load(), lastEpoch, 0)
	return req
}

// kraftPartition returns the partition of a response, or its error.
func kraftPartition(resp kmsg.Response) (*kmsg.FetchResponseTopicPartition, error) {
	p, err := fetchedPartition(resp)
	if err != nil {
		return nil, err
	}
	return p, wireError("fetch metadata", p.ErrorCode)
}

// followLeader learns the quorum's epoch and its leader from a controller's response to a fetch.
func (u *Uplink) followLeader(from endpoint, resp *kmsg.FetchResponse) {
	p, err := fetchedPartition(resp)
	if err != nil {
		return
	}
	for known := u.quorumEpoch.Load(); p.CurrentLeader.LeaderEpoch > known; known = u.quorumEpoch.Load() {
		u.quorumEpoch.CompareAndSwap(known, p.CurrentLeader.LeaderEpoch)
	}
	switch kafka.ErrorCode(p.ErrorCode) {
	case kafka.ErrNone:
		if u.target.active(from, from.node) {
			u.redirect(from)
			u.state.hurry()
		}
	case kafka.ErrUnknownLeaderEpoch, kafka.ErrBrokerNotAvailable:
		u.target.wrong(from)
	}
}

// fetchKRaft is like fetchOnce for Kafka's controllers.
func (u *Uplink) fetchKRaft(l **link, tail *uncommitted) error {
	img := u.cfg.Holder.Load()
	req := u.kraftRequest(img.Offset(), img.Epoch())
	if len(tail.batches) > 0 {
		req = u.kraftRequest(tail.next-1, tail.epoch)
	}
	req.MaxWaitMillis = int32(fetchWaitMax.Milliseconds())
	req.Topics[0].Partitions[0].HighWatermark = tail.highWatermark
	next, resp, err := u.call(*l, req, fetchWaitMax+requestTimeout)
	*l = next
	if err != nil {
		return err
	}
	p, err := kraftPartition(resp)
	if err != nil {
		return err
	}
	diverges := p.DivergingEpoch.Epoch >= 0 && p.DivergingEpoch.EndOffset >= 0
	switch {
	case p.SnapshotID.EndOffset >= 0 && p.SnapshotID.Epoch >= 0:
		*tail = uncommitted{}
		id := raftmeta.SnapshotID{EndOffset: p.SnapshotID.EndOffset, Epoch: p.SnapshotID.Epoch}
		return u.fetchKRaftSnapshot(l, id)
	case diverges && len(tail.batches) == 0:
		return u.divergence(p)
	case diverges:
		*tail = uncommitted{}
		return nil
	}
	tail.add(p.RecordBatches)
	tail.highWatermark = p.HighWatermark
	if err := u.applyCommitted(tail); err != nil {
		return fatalError{fmt.Errorf("fetch metadata: %w", err)}
	}
	if p.HighWatermark > 0 && u.cfg.Holder.Load().Offset()+1 >= p.HighWatermark {
		u.setCaughtUp(p.CurrentLeader.LeaderID)
	}
	return nil
}

// add appends the whole batches of a response.
func (t *uncommitted) add(records []byte) {
	for {
		h, whole, rest, err := batch.Next(records)
		if err != nil { // Kafka ends a response at its size limit
			return
		}
		t.batches = append(t.batches, whole...)
		t.next, t.epoch = h.NextOffset(), h.LeaderEpoch
		records = rest
	}
}

// applyCommitted publishes the batches below the high watermark.
func (u *Uplink) applyCommitted(tail *uncommitted) error {
	codecs := metarecord.NewCodecs()
	for len(tail.batches) > 0 {
		h, err := batch.ParseHeader(tail.batches)
		if err != nil || h.NextOffset() > tail.highWatermark {
			return err
		}
		b, rest, err := metarecord.DecodeBatch(tail.batches, codecs)
		if err != nil {
			return err
		}
		for _, r := range b.Records {
			mixed.Translate(r)
		}
		for offset := b.BaseOffset; b.Control && offset <= b.LastOffset; offset++ {
			b.Records = append(b.Records, &metarecord.NoOp{}) // the image counts every offset
		}
		img, err := raftmeta.ApplyMissing(u.cfg.Holder.Load(), b)
		if err != nil {
			return err
		}
		u.cfg.Holder.Publish(img)
		tail.batches = rest
	}
	tail.batches = nil
	return nil
}

// fetchKRaftSnapshot is like fetchSnapshot for Kafka's controllers.
func (u *Uplink) fetchKRaftSnapshot(l **link, id raftmeta.SnapshotID) error {
	file, err := u.readSnapshot(id, noReplica, u.quorumEpoch.Load(), u.toActive(l))
	if err != nil {
		return err
	}
	loader := metaimage.NewLoader(u.cfg.ClusterID)
	_, err = metarecord.DecodeCheckpoint(file, func(r metarecord.Record) error {
		mixed.Translate(r)
		return loader.Add(r)
	})
	if err != nil {
		return fatalError{fmt.Errorf("snapshot %s: %w", id, err)}
	}
	u.cfg.Holder.Publish(loader.Image(id.EndOffset-1, id.Epoch))
	return nil
}

// committedKRaft is like Committed for Kafka's controllers. DescribeQuorum would need a permission that Kafka's
// brokers do not need.
func (u *Uplink) committedKRaft(timeout time.Duration) (int64, error) {
	img := u.cfg.Holder.Load()
	req := u.kraftRequest(img.Offset(), img.Epoch())
	req.MaxBytes = 1
	resp, err := u.Forward(req, timeout)
	if err != nil {
		return -1, err
	}
	p, err := kraftPartition(resp)
	if err != nil {
		return -1, err
	}
	if p.HighWatermark < 0 {
		return -1, errors.New("the new active controller has not committed a record yet")
	}
	return p.HighWatermark - 1, nil
}

// beatKRaft is like beat for Kafka's active controller.
func (u *Uplink) beatKRaft(a *heartbeatTarget) error {
	changes, at := u.target.changes(), u.target.next()
	if a.link != nil && a.link.endpoint != at {
		u.hangUp(a.link)
		a.link = nil
	}
	var err error
	if a.link == nil {
		a.link, err = u.dial(at, changes)
	}
	if !u.underKafka() { // this loop ends, and Moldau's controller would take its closed connection for a crash
		return nil
	}
	var sent heartbeatSent
	if err == nil {
		sent, err = u.heartbeat(a.link)
	}
	u.noteResult(a, at, err)
	if err != nil {
		u.target.wrong(at)
		u.hangUp(a.link)
		a.link = nil
		return err
	}
	if notController(sent.resp) {
		u.target.wrong(at)
		return errNotController
	}
	return u.handleHeartbeatResponse(at, sent)
}

// kraftResult corrects the result of a proposal that Kafka's controller may have accepted in spite of an error.
func kraftResult(d replica.ProposalResult) replica.ProposalResult {
	if d.Code != kafka.ErrNone && !mixed.RejectsAlteration(d.Code) {
		return replica.ProposalResult{Unanswered: true}
	}
	return d
}
