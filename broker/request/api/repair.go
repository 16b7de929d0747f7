package api

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/request/access"
	"github.com/moldau/moldau/broker/request/internal/errorresponse"
	"github.com/moldau/moldau/broker/request/server"
	"github.com/moldau/moldau/internal/protocol/repairapi"
)

// repair handles a DescribeCluster request that carries a repair request. It returns nil for any
// other.
func (h *Handler) repair(req *server.Request, r *kmsg.DescribeClusterRequest) kmsg.Response {
	request, ok, err := repairapi.ParseRequest(r)
	if !ok || h.cfg.Repair == nil {
		return nil
	}
	if err != nil {
		return errorresponse.New(r, kafka.ErrInvalidRequest, "invalid repair request: "+err.Error())
	}
	// A copy includes uncommitted records, so it is limited to the listener that followers use.
	needed := repairPermission(request.Op)
	if may := h.accessFor(req); !may.MayCluster(needed) || needed == acl.ClusterAction && !h.cfg.Settings.BetweenBrokers(req.Conn.Listener.Name) {
		may.AuditDenied(req.Key)
		return access.DeniedResponse(r, acl.Cluster)
	}
	resp, err := h.cfg.Repair(request)
	if err != nil {
		return errorresponse.New(r, kafka.ErrUnknownServerError, err.Error())
	}
	return resp.Encode()
}

// repairPermission returns the operation on the cluster that a repair request requires.
func repairPermission(op repairapi.Op) acl.Operation {
	switch op {
	case repairapi.OpStatus:
		return acl.Describe
	case repairapi.OpDigest, repairapi.OpAcceptLoss:
		return acl.Alter
	}
	return acl.ClusterAction
}
