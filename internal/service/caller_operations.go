package service

import (
	"context"
	"errors"
	"maps"
	"math"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/acl"
)

// May reports whether the caller may perform an operation on a topic. It queries the cluster as the
// caller, or evaluates the cluster's ACLs. If the cluster has no authorizer, all operations are
// allowed.
func (c *Caller) May(ctx context.Context, operation kmsg.ACLOperation, topic string) (bool, error) {
	allowed, err := c.MayEach(ctx, operation, []string{topic})
	return err == nil && allowed[0], err
}

// MayEach is like May for several topics. A topic that does not exist has ACLs too, and so does a
// name that is not a valid topic name.
func (c *Caller) MayEach(ctx context.Context, operation kmsg.ACLOperation, topics []string) ([]bool, error) {
	may := func(string) bool { return true }
	switch {
	case c == nil:
	case c.rules != nil:
		a, err := c.rules.rules(ctx)
		if err != nil {
			return nil, err
		}
		may = func(topic string) bool { return a.Allowed(c.who, acl.Operation(operation), acl.Topic, topic) }
	default:
		granted, err := c.operationsOn(ctx, topics)
		if err != nil {
			return nil, err
		}
		may = func(topic string) bool { return granted[topic] >= 0 && granted[topic]&(1<<operation) != 0 }
	}
	allowed := make([]bool, len(topics))
	for i, topic := range topics {
		allowed[i] = may(topic)
	}
	return allowed, nil
}

// MayAlterCluster reports whether the caller has the Alter permission on the cluster. It is true for
// a nil Caller, and if the cluster has no authorizer.
func (c *Caller) MayAlterCluster(ctx context.Context) (bool, error) {
	granted, err := c.Operations(ctx, acl.Cluster, acl.ClusterName)
	return c == nil || err == nil && granted >= 0 && granted&(1<<acl.Alter) != 0, err
}

// topicsPerQueryMax is the maximum number of topics in one query for authorized operations.
const topicsPerQueryMax = 1000

// operationsOn returns the caller's authorized operations on topics, from its cache or from the
// cluster.
func (c *Caller) operationsOn(ctx context.Context, topics []string) (map[string]int32, error) {
	granted := make(map[string]int32, len(topics))
	var missing []string
	c.expirePermissions()
	c.mu.Lock()
	for _, topic := range topics {
		if operations, known := c.operations[topic]; known {
			granted[topic] = operations
		} else if len(topic) <= math.MaxInt16 { // the protocol cannot carry a longer name
			missing = append(missing, topic)
		}
	}
	c.mu.Unlock()
	for some := range slices.Chunk(missing, topicsPerQueryMax) {
		fetched, err := c.fetchOperations(ctx, some)
		if err != nil {
			return nil, permissionsUnknown{err}
		}
		maps.Copy(granted, fetched)
		c.mu.Lock()
		if c.operations == nil || len(c.operations) >= cachedTopicsMax {
			c.operations = map[string]int32{}
		}
		maps.Copy(c.operations, fetched)
		c.mu.Unlock()
	}
	return granted, nil
}

func (c *Caller) fetchOperations(ctx context.Context, topics []string) (map[string]int32, error) {
	req := kmsg.NewPtrMetadataRequest()
	req.IncludeTopicAuthorizedOperations = true
	for _, topic := range topics {
		t := kmsg.NewMetadataRequestTopic()
		t.Topic = kmsg.StringPtr(topic)
		req.Topics = append(req.Topics, t)
	}
	resp, err := askAnyBroker(ctx, c.clock, c.Client, req)
	if err != nil {
		return nil, err
	}
	granted := make(map[string]int32, len(topics))
	for _, t := range resp.Topics {
		switch err := kerr.ErrorForCode(t.ErrorCode); {
		case errors.Is(err, kerr.TopicAuthorizationFailed):
			granted[textOf(t.Topic)] = 0
		case err == nil, errors.Is(err, kerr.InvalidTopicException), errors.Is(err, kerr.UnknownTopicOrPartition):
			granted[textOf(t.Topic)] = t.AuthorizedOperations
		default:
			return nil, err
		}
	}
	return granted, nil
}

// expirePermissions limits the age of the cached permissions. The next query also reveals a removed user,
// because the brokers have closed its connections.
func (c *Caller) expirePermissions() {
	now := c.clock.Mono()
	c.mu.Lock()
	defer c.mu.Unlock()
	if now.Sub(c.cachedSince) >= permissionsTTL {
		c.cachedSince = now
		c.operations = nil
		c.describesCluster.Store(nil)
	}
}

// ForgetOperations makes the next call of May or MayDescribeCluster query the cluster again.
func (c *Caller) ForgetOperations() {
	if c == nil {
		return
	}
	c.describesCluster.Store(nil)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.operations = nil
}
