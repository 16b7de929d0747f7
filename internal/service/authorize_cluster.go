package service

import (
	"errors"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/internal/protocol/backupapi"
	"github.com/moldau/moldau/internal/protocol/healthapi"
	"github.com/moldau/moldau/internal/protocol/operation"
	"github.com/moldau/moldau/internal/protocol/schemaapi"
)

// describeClusterRequirements is like requirements for DescribeCluster. Each tagged field of that request
// carries another operation, so the request must have no second field.
func describeClusterRequirements(req *kmsg.DescribeClusterRequest) ([]requirement, error) {
	if req.UnknownTags.Len() == 0 && !req.IncludeClusterAuthorizedOperations {
		return nil, nil
	}
	if r, _, err := healthapi.ParseRequest(req); err == nil && (r.Op == healthapi.OpReport || r.Op == healthapi.OpProfile) && req.UnknownTags.Len() == 1 {
		return []requirement{{r.Op.Permission(), acl.Cluster, acl.ClusterName}}, nil
	}
	if r, err := schemaapi.ParseRequest(req); err == nil && r.Read == nil && req.UnknownTags.Len() == 1 {
		return []requirement{{acl.Read, acl.Topic, r.Topic}}, nil
	}
	if op, _, ok := operation.ParseRequest(req); ok && req.UnknownTags.Len() == 1 {
		switch op {
		case backupapi.OpStatus, backupapi.OpList:
			return []requirement{{acl.Describe, acl.Cluster, acl.ClusterName}}, nil
		case backupapi.OpNow, backupapi.OpVerify:
			return []requirement{{acl.Alter, acl.Cluster, acl.ClusterName}}, nil
		}
	}
	return nil, errors.New("this DescribeCluster request cannot be sent on behalf of a caller")
}
