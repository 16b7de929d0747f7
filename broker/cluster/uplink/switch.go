package uplink

import (
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/cluster/raftmeta"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/mixed"
)

// This file moves a running broker from Kafka's controllers to Moldau's (ADR 0171). At any time, the uplink accepts
// connections to only one of the products. The goroutine that follows the metadata log makes the switch.

// errReplaced is the error of a connection to a Kafka controller after the switch.
var errReplaced = errors.New("it is an Apache Kafka controller, but Moldau's controllers have replaced Kafka's: " +
	"stop it, and make sure that no supervisor starts it again")

// underKafka reports whether the uplink follows Kafka's controllers.
func (u *Uplink) underKafka() bool { return u.cfg.Mixed && !isClosed(u.switched) }

// rejectKRaft returns an error if the node on l is a Kafka controller.
func rejectKRaft(l *link) error {
	err := (&Client{l.client}).CheckKRaft(requestTimeout)
	switch {
	case errors.Is(err, ErrNotKRaft):
		return nil
	case err == nil:
		err = errReplaced
	}
	return fmt.Errorf("%s: %w", l.addr, err)
}

// switchControllers looks for an active Moldau controller that continues the published image, and follows it.
func (u *Uplink) switchControllers() error {
	var reasons error
	for _, c := range u.cfg.Controllers() {
		at := u.target.reach(c)
		img, err := u.successorImage(at)
		if err != nil {
			reasons = errors.Join(reasons, fmt.Errorf("%s: %w", at.addr, err))
			continue
		}
		// Otherwise a restarted broker could return to a second quorum with the same cluster ID.
		err = u.cfg.OnSwitch()
		if err != nil {
			return err
		}
		close(u.switched)
		u.closeAll()
		u.cfg.Holder.Publish(img)
		u.target.active(at, at.node)
		u.state.hurry()
		u.cfg.Events.Emit(ControllersSwitched{Controller: at.addr})
		return nil
	}
	return fmt.Errorf("no Moldau controller can replace Kafka's yet: %w", reasons)
}

// successorImage returns the snapshot of the Moldau controller at an endpoint, if the broker may switch to it.
func (u *Uplink) successorImage(at endpoint) (*metaimage.Image, error) {
	l, err := u.connect(at, nil)
	if err != nil {
		return nil, err
	}
	defer u.hangUp(l)
	err = rejectKRaft(l)
	if errors.Is(err, errReplaced) {
		return nil, errors.New("it runs Apache Kafka")
	} else if err != nil {
		return nil, err
	}
	send := func(req kmsg.Request) (kmsg.Response, error) { return l.roundTrip(req, requestTimeout) }
	resp, err := send(u.fetchRequest(-1, 0)) // the request has the cluster ID
	if err != nil {
		return nil, err
	}
	p, err := kraftPartition(resp)
	if err != nil {
		return nil, err
	}
	// Until the voters have elected a leader, their import can be undone.
	if p.HighWatermark < 0 || p.SnapshotID.EndOffset < 0 {
		return nil, errNotController
	}
	id := raftmeta.SnapshotID{EndOffset: p.SnapshotID.EndOffset, Epoch: p.SnapshotID.Epoch}
	file, err := u.readSnapshot(id, u.cfg.NodeID, -1, send)
	if err != nil {
		return nil, err
	}
	img, _, err := raftmeta.LoadCheckpoint(u.cfg.ClusterID, id, file)
	if err != nil {
		return nil, err
	}
	return img, mixed.CheckSuccessor(u.cfg.Holder.Load(), img)
}

// closeAll interrupts the pending reads and writes of all connections.
func (u *Uplink) closeAll() {
	u.mu.Lock()
	open := slices.Clone(u.conns)
	u.mu.Unlock()
	for _, l := range open {
		_ = l.conn.Close() // its user dials again
	}
}
