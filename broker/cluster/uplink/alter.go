package uplink

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/broker/partition/replica"
	"github.com/moldau/moldau/internal/protocol/extension"
	"github.com/moldau/moldau/internal/simhook/bound"
)

const (
	alterVersion = 3
	// alterationsLen is the nominal capacity of the inbox. Proposals may exceed it without
	// blocking, because each replica has only a few outstanding.
	alterationsLen = 1 << 10
	// alterPartitionsMax is the maximum number of partitions in one request.
	alterPartitionsMax = 10_000
)

// Alteration is a partition leader's ISR proposal. Done receives the result exactly once.
// ProposalDone must not block.
type Alteration struct {
	replica.Proposal
	Done interface {
		ProposalDone(replica.ProposalResult)
	}
}

// Alter sends proposals to the active controller without blocking. A proposal that times out or
// whose connection breaks is reported as Unanswered, and the replica decides what to do next.
func (u *Uplink) Alter(list []Alteration) {
	for i := range list {
		u.alterations.Offer(list[i])
	}
}

// alter is the goroutine that sends the queued proposals, batched into one request where possible.
func (u *Uplink) alter() {
	var l *link
	defer func() { u.hangUp(l) }()
	var turn []Alteration
	for {
		list, open := u.alterations.Take(turn)
		turn = list
		switch {
		case !open:
			return
		case len(list) == 0:
			select {
			case <-u.alterations.Wake():
			case <-u.stop:
				return
			}
			continue
		}
		for len(list) > 0 {
			n := batchLen(list)
			u.alterSome(&l, list[:n])
			list = list[n:]
		}
	}
}

// batchLen returns how many leading proposals fit in one request, which must not list a partition
// twice.
func batchLen(list []Alteration) int {
	seen := make(map[kafka.TopicPartition]bool, len(list))
	for i := range list {
		if seen[list[i].ID] || i == bound.Of("uplink.alterations", alterPartitionsMax, 1, 2) {
			return i
		}
		seen[list[i].ID] = true
	}
	return len(list)
}

// alterSome sends one request and reports its results.
func (u *Uplink) alterSome(l **link, list []Alteration) {
	epoch := u.BrokerEpoch()
	if epoch < 0 {
		u.completeAll(list, replica.ProposalResult{Code: kafka.ErrStaleBrokerEpoch})
		return
	}
	next, resp, err := u.call(*l, alterRequest(u.cfg.NodeID, epoch, list), requestTimeout)
	*l = next
	r, ok := resp.(*kmsg.AlterPartitionResponse)
	if err == nil && !ok {
		err = fmt.Errorf("alter partitions: unexpected response type %T", resp)
	}
	switch {
	case errors.Is(err, errNotSent):
		u.completeAll(list, replica.ProposalResult{Code: kafka.ErrNotController})
	case err != nil: // includes a deposed controller, whose records may still be committed
		u.cfg.Events.Emit(Retrying{Request: "AlterPartition", Reason: err.Error()})
		u.completeAll(list, replica.ProposalResult{Unanswered: true})
	case r.ErrorCode != 0:
		u.completeAll(list, replica.ProposalResult{Code: kafka.ErrorCode(r.ErrorCode)})
	default:
		u.completeEach(list, r)
	}
}

// RefusedAlterations returns the number of proposals that were rejected or got no response.
func (u *Uplink) RefusedAlterations() uint64 { return u.rejected.Load() }

// complete reports the result of one proposal.
func (u *Uplink) complete(a *Alteration, d replica.ProposalResult) {
	if u.cfg.Mixed { // a response of Kafka's controller can arrive after the switch
		d = kraftResult(d)
	}
	if d.Unanswered || d.Code != kafka.ErrNone {
		u.rejected.Add(1)
	}
	d.Attempt = a.Attempt
	a.Done.ProposalDone(d)
}

// completeAll reports the same result for all proposals.
func (u *Uplink) completeAll(list []Alteration, d replica.ProposalResult) {
	for i := range list {
		u.complete(&list[i], d)
	}
}

// completeEach reports each proposal's result from the response. A proposal that the response omits
// is Unanswered.
func (u *Uplink) completeEach(list []Alteration, r *kmsg.AlterPartitionResponse) {
	found := make(map[kafka.TopicPartition]replica.ProposalResult, len(list))
	for i := range r.Topics {
		for j := range r.Topics[i].Partitions {
			p := &r.Topics[i].Partitions[j]
			found[kafka.TopicPartition{Topic: r.Topics[i].TopidID, Partition: p.Partition}] = replica.ProposalResult{
				Code: kafka.ErrorCode(p.ErrorCode), PartitionEpoch: p.PartitionEpoch,
			}
		}
	}
	for i := range list {
		d, responded := found[list[i].ID]
		d.Unanswered = !responded
		u.complete(&list[i], d)
	}
}

// alterRequest encodes the proposals, at most one per partition.
func alterRequest(node int32, epoch int64, list []Alteration) *kmsg.AlterPartitionRequest {
	req := kmsg.NewPtrAlterPartitionRequest()
	req.SetVersion(alterVersion)
	req.BrokerID, req.BrokerEpoch = node, epoch
	topics := make(map[kafka.UUID]int)
	for i := range list {
		a := &list[i]
		at, known := topics[a.ID.Topic]
		if !known {
			at = len(req.Topics)
			topics[a.ID.Topic] = at
			t := kmsg.NewAlterPartitionRequestTopic()
			t.TopicID = a.ID.Topic
			req.Topics = append(req.Topics, t)
		}
		p := kmsg.NewAlterPartitionRequestTopicPartition()
		p.Partition, p.LeaderEpoch, p.PartitionEpoch = a.ID.Partition, a.LeaderEpoch, a.PartitionEpoch
		p.LeaderRecoveryState = metaimage.Recovering
		if a.Recovered {
			p.LeaderRecoveryState = metaimage.Recovered
		}
		switch a.Kind {
		case replica.ProposeHandOver:
			p.UnknownTags.Set(extension.TagHandOver, []byte{})
		case replica.ProposeDeletion:
			p.UnknownTags.Set(extension.TagDeletion, binary.BigEndian.AppendUint64(nil, uint64(a.DeletedBelow)))
		case replica.ProposeISR:
		}
		for _, m := range a.ISR {
			member := kmsg.NewAlterPartitionRequestTopicPartitionNewEpochISR()
			member.BrokerID, member.BrokerEpoch = m.Broker, m.Epoch
			for _, whole := range a.Whole {
				if whole == m.Broker {
					metarecord.SetUndoubt(&member)
				}
			}
			p.NewEpochISR = append(p.NewEpochISR, member)
		}
		req.Topics[at].Partitions = append(req.Topics[at].Partitions, p)
	}
	return req
}
