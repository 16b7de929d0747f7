package uplink

import (
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
)

// A controller's address may be misconfigured, or may have been reused by another cluster while the
// controller was down. The controller there would accept this broker's heartbeats, which carry no
// cluster id, and its admin requests. Every connection therefore starts with an ApiVersions request
// that carries the cluster id (KIP-1242).

const (
	clusterCheckVersion = 5
	// foreignTimeout is how long a starting node waits for the other configured controllers if one
	// of them belongs to another cluster. One of several voters waits for
	// initial.broker.registration.timeout.ms instead, because the other voters may start later.
	foreignTimeout = 5 * time.Second
)

// foreignError means that the controller at an address belongs to another cluster.
type foreignError struct{ addr, clusterID string }

func (e foreignError) Error() string {
	return fmt.Sprintf("the controller at %s belongs to another cluster; this node's directories belong to cluster %s", e.addr, e.clusterID)
}

// checkCluster verifies that the controller on l belongs to this node's cluster and history.
func (u *Uplink) checkCluster(l *link) error {
	if u.underKafka() {
		return u.checkKRaft(l)
	}
	if u.cfg.Mixed || u.cfg.Switched {
		err := rejectKRaft(l)
		if err != nil {
			return err
		}
	}
	req := kmsg.NewPtrApiVersionsRequest()
	req.SetVersion(clusterCheckVersion)
	req.ClientSoftwareName, req.ClientSoftwareVersion = kafka.BrokerClientID, "1"
	req.ClusterID, req.NodeID = &u.cfg.ClusterID, -1
	u.history().SetOn(&req.UnknownTags)
	resp, err := l.roundTrip(req, requestTimeout)
	if err != nil {
		return err
	}
	r, ok := resp.(*kmsg.ApiVersionsResponse)
	if !ok {
		return fmt.Errorf("check the controller at %s: unexpected response type %T", l.addr, resp)
	}
	if kafka.ErrorCode(r.ErrorCode) == kafka.ErrRebootstrapRequired {
		return foreignError{l.addr, u.cfg.ClusterID}
	}
	err = u.checkHistory(l.addr, r)
	if errors.As(err, new(fatalError)) {
		u.fail(err)
	}
	return err
}

// checkNamed stops the node if the configured controllers belong to another cluster. Once any of
// them belongs to this node's cluster, the rest no longer matter, so a running node survives the
// reuse of one address.
func (u *Uplink) checkNamed() {
	var b backoff
	for began := u.cfg.Clock.Mono(); len(u.cfg.Named) > 0; {
		var foreign foreignError
		silent := 0
		for _, addr := range u.cfg.Named {
			l, err := u.dial(endpoint{UnknownNode, addr}, nil)
			u.hangUp(l)
			switch {
			case err == nil:
				return
			case !errors.As(err, &foreign):
				silent++
			}
		}
		// A controller's own log may name other controllers, which take a moment to find. That does
		// not apply if several are configured and all belong to another cluster.
		elsewhere := foreign.addr != "" && silent == 0 && (u.cfg.Enrollment == nil || len(u.cfg.Named) > 1)
		others := u.cfg.Voters != nil && u.cfg.Voters() > 1
		if !elsewhere && isClosed(u.caughtUp) && (u.caughtUpWith != u.cfg.NodeID || others) {
			return // reached through addresses in the metadata; the configured ones are stale
		}
		patience := foreignTimeout
		if others {
			patience = max(patience, u.cfg.RegistrationTimeout)
		}
		if elsewhere || foreign.addr != "" && u.cfg.Clock.Mono().Sub(began) >= patience {
			u.fail(foreign)
			return
		}
		if !u.wait(&b, "cluster", errors.New("no configured controller has confirmed its cluster id"), nil) {
			return
		}
	}
}
