package admin

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/internal/protocol/clusterlevel"
	"github.com/moldau/moldau/internal/protocol/stateapi"
	"github.com/moldau/moldau/internal/security/servicestate"
)

// connectTopics holds the default names of Kafka Connect's state topics.
var connectTopics = [...]string{"connect-configs", "connect-offsets", "connect-status"}

// brokerTopics holds the names of the brokers' own topics.
var brokerTopics = [...]string{"__consumer_offsets", "__transaction_state", "__share_group_state", "__cluster_metadata"}

// IsReservedTopic reports whether the brokers or a service use a topic name by default.
func IsReservedTopic(name string) bool {
	hasPrefix := func(prefix string) bool { return strings.HasPrefix(name, prefix) }
	return name == "_schemas" || slices.Contains(connectTopics[:], name) || slices.ContainsFunc([]string{"__", "_moldau", "_confluent"}, hasPrefix)
}

// IsInternalTopic reports whether the name of a topic shows that it holds the state of the brokers or of
// a service. In addition to the reserved names, it accepts names such as docker-connect-configs.
func IsInternalTopic(name string) bool {
	return IsReservedTopic(name) || servicestate.IsConnectTopic(name)
}

// InternalTopics decides which topics of a cluster are internal. The zero value decides by name.
type InternalTopics struct {
	declared map[string]bool
	// complete is true if the cluster remembers the topics of services, so that a similar name proves nothing.
	complete bool
}

// Has reports whether a topic is internal.
func (t InternalTopics) Has(name string) bool {
	switch {
	case t.declared[name]:
		return true
	case !t.complete:
		return IsInternalTopic(name)
	case strings.HasPrefix(name, "__"):
		return slices.Contains(brokerTopics[:], name)
	}
	return IsReservedTopic(name)
}

// InternalTopics reads the topics that services have declared as their state, which can have any name.
func (c *Client) InternalTopics(ctx context.Context) (InternalTopics, error) {
	t := InternalTopics{declared: map[string]bool{}}
	resp, err := stateapi.NewListRequest().RequestWith(ctx, c.raw)
	if IsUnsupported(err) {
		return t, nil
	}
	if err == nil {
		err = codeError(resp.ErrorCode, resp.ErrorMessage)
	}
	if err != nil {
		return t, fmt.Errorf("list the topics of services: %w", RequestError(err, ""))
	}
	for _, name := range stateapi.List(resp) {
		t.declared[name] = true
	}
	cluster, err := clusterlevel.Require(ctx, c.raw)
	if err != nil {
		return t, fmt.Errorf("list the topics of services: %w", RequestError(err, ""))
	}
	t.complete = cluster.Level != nil
	return t, nil
}

// ServiceState returns the facts that show whether an ACL exposes the state of a service. It omits the facts that the
// cluster does not have or hides from the caller, because the creation of the ACL reports those cases.
func (c *Client) ServiceState(ctx context.Context) (state servicestate.Cluster) {
	resp, err := stateapi.NewListRequest().RequestWith(ctx, c.raw)
	if err == nil {
		state.Declared = stateapi.List(resp)
	}
	state.Rules, _ = c.ListACLs(ctx)
	return state
}

// CheckExposure returns an error if ACLs expose the state of a service. The error names the flag that permits that.
func (c *Client) CheckExposure(ctx context.Context, rules []acl.Rule) error {
	err := c.ServiceState(ctx).Check(rules)
	if err != nil {
		return fmt.Errorf("%w; use narrower names, or add --%s", err, servicestate.Flag)
	}
	return nil
}
