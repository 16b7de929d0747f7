package api

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/broker/internal/access"
	"github.com/moldau/moldau/broker/internal/errorresponse"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/server"
	"github.com/moldau/moldau/internal/protocol/backupapi"
)

// backup handles a DescribeCluster request that carries a backup request. It returns nil for any
// other. req is nil for a call from within the node.
func (h *Handler) backup(req *server.Request, r *kmsg.DescribeClusterRequest) kmsg.Response {
	op, body, ok := backupapi.ParseRequest(r)
	if !ok || h.cfg.Backup == nil {
		return nil
	}
	if req != nil {
		if may := h.accessFor(req); !may.MayCluster(backupPermission(op)) {
			may.AuditDenied(req.Key)
			return access.DeniedResponse(r, acl.Cluster)
		}
	}
	result, err := h.cfg.Backup(op, body)
	if err != nil {
		return errorresponse.New(r, kafka.ErrUnknownServerError, err.Error())
	}
	return backupapi.NewResponse(result)
}

// backupPermission returns the operation on the cluster that a backup request requires.
func backupPermission(op backupapi.Op) acl.Operation {
	switch op {
	case backupapi.OpStatus, backupapi.OpList:
		return acl.Describe
	case backupapi.OpNow, backupapi.OpVerify:
		return acl.Alter
	}
	return acl.ClusterAction
}
