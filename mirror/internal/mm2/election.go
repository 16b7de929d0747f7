package mm2

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/moldau/moldau/internal/client/kafkaclient/membership"
	"github.com/moldau/moldau/mirror/internal/mm2/link"
)

// protocolType differs from Connect's. The coordinator therefore rejects this process while
// MirrorMaker runs the flow, and the other way round.
const protocolType = "moldau-mirrormaker"

// candidate takes part in the election of a flow. The leader assigns the ID of its source cluster to
// all members, which shows whether they are standbys for the same source.
type candidate struct {
	*membership.Member
	flow     *flow
	sourceID atomic.Value // a string, which is empty until the source has responded
}

// newCandidate returns a candidate that passes the result of each election to elect.
func newCandidate(f *flow, target *link.Client, elect func(bool)) *candidate {
	c := &candidate{flow: f}
	c.sourceID.Store("")
	c.Member = membership.New(membership.Config{
		Client: target.Client, Clock: f.host.Clock, Logger: slog.New(slog.DiscardHandler), Group: f.Group, ProtocolType: protocolType, Protocol: "leader",
		SessionTimeout: f.SessionTimeout, HeartbeatInterval: f.HeartbeatInterval, RebalanceTimeout: f.SessionTimeout,
		Metadata: c.source,
		Assign: func(_ string, members []membership.Peer) (map[string][]byte, error) {
			assignments := map[string][]byte{}
			for _, m := range members {
				assignments[m.ID] = c.source()
			}
			return assignments, nil
		},
		Joined: func(g membership.Generation) error {
			f.board.report(electionJob, c.conflict(string(g.Assignment)))
			elect(g.Leader)
			return nil
		},
		Lost: func() { elect(false) },
		JoinFailed: func(err error) {
			if errors.Is(err, kerr.InconsistentGroupProtocol) {
				err = errors.New("MirrorMaker or another application uses the group; this instance starts when they have stopped")
			}
			f.board.report(electionJob, fmt.Errorf("cannot join group %s in cluster %s: %w", f.Group, f.Target, err))
		},
	})
	return c
}

func (c *candidate) source() []byte { return []byte(c.sourceID.Load().(string)) }

// conflict returns an error if the leader copies another cluster than the source of this instance.
func (c *candidate) conflict(copied string) error {
	if own := string(c.source()); own != "" && copied != "" && own != copied {
		return fmt.Errorf("cluster %s is not copied, because the instance that leads group %s copies cluster %s: give each source cluster its own alias", own, c.flow.Group, copied)
	}
	return nil
}

// identify requests the source's cluster ID once, and reports whether the source has responded.
func (c *candidate) identify(ctx context.Context) bool {
	source, err := c.flow.source.control.Describe(ctx, []string{})
	c.sourceID.Store(source.ClusterID)
	return err == nil
}

// identifyLater waits until the source responds, and then joins the group again with its cluster ID.
func (c *candidate) identifyLater(ctx context.Context) {
	for c.flow.host.Clock.Sleep(jobRetry, ctx.Done()) {
		if c.identify(ctx) {
			c.Rejoin()
			return
		}
	}
}
