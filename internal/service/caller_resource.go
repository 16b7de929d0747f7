package service

import (
	"context"
	"errors"
	"math"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/acl"
)

// operationsUnknown is the protocol's value for authorized operations that are not reported.
const operationsUnknown = math.MinInt32

// Operations returns the caller's current authorized operations on the cluster, a topic or a group, with
// one bit for each acl.Operation. Brokers report no operations on a resource that the caller may not
// describe. The result is negative if the operations are unknown, as they are for a nil Caller.
func (c *Caller) Operations(ctx context.Context, on acl.ResourceType, name string) (int32, error) {
	switch {
	case c == nil:
		return operationsUnknown, nil
	case c.rules != nil:
		a, err := c.rules.rules(ctx)
		if err != nil {
			return 0, err
		}
		return a.Operations(c.who, on, name), nil
	case on == acl.Cluster:
		return c.clusterOperations(ctx)
	case on == acl.Group:
		return c.groupOperations(ctx, name)
	case on == acl.Topic:
		granted, err := c.fetchOperations(ctx, []string{name})
		return granted[name], err
	}
	return operationsUnknown, nil
}

func (c *Caller) clusterOperations(ctx context.Context) (int32, error) {
	req := kmsg.NewPtrDescribeClusterRequest()
	req.IncludeClusterAuthorizedOperations = true
	resp, err := askAnyBroker(ctx, c.clock, c.Client, req)
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	if err != nil {
		return 0, permissionsUnknown{err}
	}
	return resp.ClusterAuthorizedOperations, nil
}

// groupOperations tries the request of each type of group, because the other types report no operations.
func (c *Caller) groupOperations(ctx context.Context, name string) (int32, error) {
	names := []string{name}
	for _, req := range []kmsg.Request{
		&kmsg.DescribeGroupsRequest{Groups: names, IncludeAuthorizedOperations: true},
		&kmsg.ConsumerGroupDescribeRequest{Groups: names, IncludeAuthorizedOperations: true},
		&kmsg.ShareGroupDescribeRequest{GroupIDs: names, IncludeAuthorizedOperations: true},
		&kmsg.StreamsGroupDescribeRequest{Groups: names, IncludeAuthorizedOperations: true},
	} {
		resp, err := c.Client.Request(ctx, req)
		granted := int32(operationsUnknown)
		if err == nil {
			granted, err = reportedOperations(resp)
		}
		switch {
		case errors.Is(err, kerr.GroupAuthorizationFailed):
			return 0, nil
		case !errors.Is(err, kerr.GroupIDNotFound):
			return granted, err
		}
	}
	return operationsUnknown, nil
}

// reportedOperations returns the authorized operations in the description of one group.
func reportedOperations(resp kmsg.Response) (int32, error) {
	switch r := resp.(type) {
	case *kmsg.DescribeGroupsResponse:
		if len(r.Groups) == 1 {
			return r.Groups[0].AuthorizedOperations, kerr.ErrorForCode(r.Groups[0].ErrorCode)
		}
	case *kmsg.ConsumerGroupDescribeResponse:
		if len(r.Groups) == 1 {
			return r.Groups[0].AuthorizedOperations, kerr.ErrorForCode(r.Groups[0].ErrorCode)
		}
	case *kmsg.ShareGroupDescribeResponse:
		if len(r.Groups) == 1 {
			return r.Groups[0].AuthorizedOperations, kerr.ErrorForCode(r.Groups[0].ErrorCode)
		}
	case *kmsg.StreamsGroupDescribeResponse:
		if len(r.Groups) == 1 {
			return r.Groups[0].AuthorizedOperations, kerr.ErrorForCode(r.Groups[0].ErrorCode)
		}
	}
	return operationsUnknown, nil
}
