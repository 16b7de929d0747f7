package api

import (
	"context"
	"slices"
	"strings"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/internal/base/timeout"
	"github.com/moldau/moldau/internal/client/mirroring/mirrorinfo"
	"github.com/moldau/moldau/internal/protocol/tenant"
	"github.com/moldau/moldau/internal/service"
)

// connectorPrefix precedes a connector in the topic name whose ACLs apply to it, with the default config topic.
const connectorPrefix = "connect-configs/"

// permissionList tells the pages which actions they should not offer. It enforces nothing.
type permissionList struct {
	// Denied has entries such as topic:delete. An operation whose permission is unknown has no entry.
	Denied []string `json:"denied"`
	// ReadOnly is true if the caller cannot change the cluster, regardless of its ACLs.
	ReadOnly bool `json:"readOnly"`
}

// permissions returns the caller's denied operations on the cluster, on the topics that protect the
// services, and on the topic, group, subject or connector that the query names.
func permissions(r *request) (any, error) {
	caller := service.CallerOf(r.Context())
	list := permissionList{Denied: []string{}, ReadOnly: caller != nil && !r.cluster.Signed}
	if !r.cluster.Signed {
		return list, nil
	}
	r, cancelOptional := r.optional() // each page waits for this response
	defer cancelOptional()
	ctx, cancel := timeout.Context(r.Context(), r.api.Clock, checkTimeout)
	defer cancel()
	type resource struct {
		label string
		on    acl.ResourceType
		name  string
	}
	resources := []resource{
		{"cluster", acl.Cluster, acl.ClusterName}, {"all-topics", acl.Topic, acl.Everything}, {"mirrors", acl.Topic, mirrorinfo.Topic},
		{"schemas", acl.Topic, "_schemas"}, {"connectors", acl.Topic, "connect-configs"},
		{"all-subjects", acl.Topic, tenant.SubjectTopicPrefix}, {"all-connectors", acl.Topic, connectorPrefix},
	}
	for _, named := range []resource{
		{"topic", acl.Topic, ""}, {"group", acl.Group, ""},
		{"subject", acl.Topic, tenant.SubjectTopicPrefix}, {"connector", acl.Topic, connectorPrefix},
	} {
		if name := r.URL.Query().Get(named.label); name != "" {
			named.name += name
			resources = append(resources, named)
		}
	}
	for _, one := range resources {
		denied, err := deniedOperations(ctx, one.on, one.name)
		if one.on == acl.Group && err != nil {
			continue // its coordinator can be down, and the other permissions are known
		}
		if err != nil {
			return nil, err
		}
		for _, op := range denied {
			list.Denied = append(list.Denied, one.label+":"+strings.ToLower(op.String()))
		}
	}
	return list, nil
}

// deniedOperations returns the operations on a resource that the caller is known to lack.
func deniedOperations(ctx context.Context, on acl.ResourceType, name string) ([]acl.Operation, error) {
	granted, err := service.CallerOf(ctx).Operations(ctx, on, name)
	if err != nil || granted < 0 {
		return nil, err
	}
	return slices.DeleteFunc(acl.OperationsOf(on), func(op acl.Operation) bool {
		// Without Describe, brokers report nothing, and these two operations do not imply Describe.
		unknown := on == acl.Cluster && granted == 0 && (op == acl.DescribeConfigs || op == acl.AlterConfigs)
		return unknown || granted&(1<<op) != 0
	}), nil
}
