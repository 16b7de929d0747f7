package simtest

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// clientsMax is the maximum number of client IDs that the cluster remembers for its error messages.
const clientsMax = 20

// reach tells whether an incident has affected its target.
type reach int

const (
	_ reach = iota // the fault has not occurred yet
	// exposed means that the fault has occurred, and the target has done no work since.
	exposed
	// reached means that the fault has hit a message of the target, or that the target was active after the fault.
	reached
)

// InjectAt is like [Cluster.Inject], but only the requests of the client with this client ID trigger the
// incident. A final "*" matches any suffix, for frameworks that number their clients. The verdict fails if the
// incident never reached the client. A failed broker also affects other clients.
func (c *Cluster) InjectAt(name Incident, clientID string) error {
	if clientID == "" {
		err := errors.New("the client ID of an incident is empty")
		c.fail(err)
		return err
	}
	return c.inject(name, clientID)
}

// aimsAt reports whether a client's messages concern the incident.
func (in *incident) aimsAt(clientID string) bool {
	if prefix, ok := strings.CutSuffix(in.target, "*"); ok {
		return strings.HasPrefix(clientID, prefix)
	}
	return in.target == "" || in.target == clientID
}

// advance raises the reach of the running incident.
func (c *Cluster) advance(to reach) {
	c.mu.Lock()
	defer c.mu.Unlock()
	in := c.current()
	in.reach = max(in.reach, to)
}

// noteClient records that a client has sent a request.
func (c *Cluster) noteClient(x *exchange) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.clients) < clientsMax {
		c.clients[x.clientID] = true
	}
	if in := c.current(); in != nil && in.reach == exposed && in.aimsAt(x.clientID) && in.affects(x.request) {
		in.reach = reached
	}
}

// affects reports whether a request shows that its client experiences the incident. An idle client also
// reconnects and requests metadata, and a closing one commits and leaves its group.
func (in *incident) affects(request kmsg.Request) bool {
	switch r := request.(type) {
	case *kmsg.JoinGroupRequest:
		return in.name == RebalanceStorm
	case *kmsg.ConsumerGroupHeartbeatRequest:
		return in.name == RebalanceStorm && r.MemberEpoch >= 0
	case *kmsg.ProduceRequest, *kmsg.FetchRequest, *kmsg.ShareFetchRequest:
		return in.name != RebalanceStorm
	}
	return false
}

// missed returns an error if an incident has a target and has not reached it. The caller must hold mu.
func (c *Cluster) missed(in *incident) error {
	if in.target == "" || in.name == None || in.reach == reached {
		return nil
	}
	why := "the client was idle or closed during the fault"
	if !in.started {
		why = fmt.Sprintf("it waited for %s number %d, but saw %d; the cluster has seen the clients %q",
			in.trigger, in.skips+1, in.matched, slices.Sorted(maps.Keys(c.clients)))
	}
	return fmt.Errorf("incident %s never reached client %q: %s", in.name, in.target, why)
}
