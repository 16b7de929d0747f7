package broker

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/metadata/metaimage"
)

// Synced is a stricter readiness check than Healthy, for rolling restarts. It also returns an error
// while a replica of this or another running broker is out of sync, or if the node is a configured
// voter that does not take part in the quorum. As with InSync, lag never fails it on all brokers.
func (b *Broker) Synced() error {
	if err := b.Healthy(); err != nil {
		return err
	}
	set := b.cfg.Settings
	listed := slices.ContainsFunc(set.Voters, func(v config.Voter) bool { return v.ID == set.NodeID })
	switch {
	case !listed || b.quorum == nil:
	case !b.quorum.HasVote():
		return fmt.Errorf("the node has no vote; if it has lost its disk, run 'moldau cluster quorum replace %d'", set.NodeID)
	case !b.quorum.KnowsLeader(): // the other voters may still resolve this node's name to its old address
		return errors.New("the active controller has not reached this voter")
	}
	if !set.IsBroker {
		return nil
	}
	return checkLag(brokerLags(b.manager.Load().Image()), set.NodeID, true)
}

// InSync is the readiness check of a node that has passed Synced. Unlike Healthy, it returns an
// error while the node's replicas are out of sync, so that a disruption budget keeps other nodes
// running. One broker always passes regardless of lag, so that clients can bootstrap.
func (b *Broker) InSync() error {
	if err := b.Healthy(); err != nil || !b.cfg.Settings.IsBroker {
		return err
	}
	return checkLag(brokerLags(b.manager.Load().Image()), b.cfg.Settings.NodeID, false)
}

// PeersUp is an additional check for a node that a StatefulSet has restarted. A rolling update stops the next node
// when this one is ready, even if a third one is down. As with InSync, one broker always passes.
func (b *Broker) PeersUp() error {
	if err := b.Healthy(); err != nil || !b.cfg.Settings.IsBroker {
		return err
	}
	return checkPeers(b.manager.Load().Image(), b.cfg.Settings.NodeID, b.cfg.Settings.Voters)
}

// CaughtUp is the readiness check under the operator, which paces restarts itself. Unlike InSync, it never fails
// because of another broker's lag.
func (b *Broker) CaughtUp() error {
	if err := b.Healthy(); err != nil || !b.cfg.Settings.IsBroker {
		return err
	}
	return checkOwnLag(brokerLags(b.manager.Load().Image()), b.cfg.Settings.NodeID)
}

// checkPeers returns an error while a broker with a vote or a replica is down. Other brokers may have been removed.
func checkPeers(img *metaimage.Image, self int32, voters []config.Voter) error {
	if brokers := brokerLags(img); len(brokers) > 0 && brokers[exemptBroker(brokers)].id == self {
		return nil
	}
	for id, broker := range img.Brokers() {
		if broker.Available() {
			continue
		}
		if slices.ContainsFunc(voters, func(v config.Voter) bool { return v.ID == id }) || hasReplicas(img, id) {
			return fmt.Errorf("broker %d is down, so no other node may stop", id)
		}
	}
	return nil
}

func hasReplicas(img *metaimage.Image, id int32) bool {
	for _, topic := range img.Topics() {
		for _, p := range topic.Partitions() {
			if slices.Contains(p.Replicas, id) {
				return true
			}
		}
	}
	return false
}

// checkOwnLag returns an error for a lagging broker. If all brokers lag, the oldest one passes.
func checkOwnLag(brokers []brokerLag, self int32) error {
	own := slices.IndexFunc(brokers, func(l brokerLag) bool { return l.id == self })
	switch {
	case own < 0:
		return errFenced
	case brokers[own].behind == 0:
		return nil
	case own == 0 && !slices.ContainsFunc(brokers, brokerLag.inSync):
		return nil
	}
	return fmt.Errorf("%d replicas are catching up", brokers[own].behind)
}

var errFenced = errors.New("the broker is fenced or shutting down")

// brokerLag is the number of a broker's replicas that are not in the ISR.
type brokerLag struct {
	id     int32
	behind int
}

func (l brokerLag) inSync() bool { return l.behind == 0 }

// exemptBroker returns the index of the broker that stays ready. That is the oldest one in sync, or else the oldest
// one. The newest broker is no candidate, because a rolling update may be waiting for it.
func exemptBroker(brokers []brokerLag) int {
	return max(0, slices.IndexFunc(brokers[:len(brokers)-1], brokerLag.inSync))
}

// checkLag decides whether lag makes a broker unready. brokers is a result of brokerLags. A starting
// broker also waits for the others, because a rolling update stops the next node when it is ready.
func checkLag(brokers []brokerLag, self int32, starting bool) error {
	own := slices.IndexFunc(brokers, func(l brokerLag) bool { return l.id == self })
	if own < 0 {
		return errFenced
	}
	exempt := exemptBroker(brokers)
	if own == exempt {
		return nil
	}
	if behind := brokers[own].behind; behind > 0 {
		return fmt.Errorf("%d replicas are catching up", behind)
	}
	for i, other := range brokers {
		if other.behind > 0 && (starting || i == exempt) {
			return fmt.Errorf("%d replicas of broker %d are catching up", other.behind, other.id)
		}
	}
	return nil
}

// brokerLags returns the available brokers in the order of their registration.
func brokerLags(img *metaimage.Image) (brokers []brokerLag) {
	behind := replicasBehind(img)
	for id, broker := range img.Brokers() {
		if broker.Available() {
			brokers = append(brokers, brokerLag{id, behind[id]})
		}
	}
	slices.SortStableFunc(brokers, func(a, b brokerLag) int {
		return cmp.Compare(img.Broker(a.id).BrokerEpoch, img.Broker(b.id).BrokerEpoch)
	})
	return brokers
}

// replicasBehind counts each broker's replicas that are not in the ISR. It skips replicas that a
// reassignment is adding, and partitions without a leader, in which no replica can catch up.
func replicasBehind(img *metaimage.Image) map[int32]int {
	behind := map[int32]int{}
	for _, topic := range img.Topics() {
		for _, p := range topic.Partitions() {
			for _, id := range p.Replicas {
				if !p.InISR(id) && p.Leader != metaimage.NoLeader && !slices.Contains(p.Adding, id) {
					behind[id]++
				}
			}
		}
	}
	return behind
}
