package service

import (
	"errors"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/internal/protocol/backupapi"
)

// backupRequirements is like requirements for a backup request. Other tagged fields of DescribeCluster
// carry other operations, so the request must have no second field.
func backupRequirements(req *kmsg.DescribeClusterRequest) ([]requirement, error) {
	if op, _, ok := backupapi.ParseRequest(req); ok && req.UnknownTags.Len() == 1 {
		switch op {
		case backupapi.OpStatus, backupapi.OpList:
			return []requirement{{acl.Describe, acl.Cluster, acl.ClusterName}}, nil
		case backupapi.OpNow, backupapi.OpVerify:
			return []requirement{{acl.Alter, acl.Cluster, acl.ClusterName}}, nil
		}
	}
	return nil, errors.New("this DescribeCluster request cannot be sent on behalf of a caller")
}
