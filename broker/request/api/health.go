package api

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/request/access"
	"github.com/moldau/moldau/broker/request/internal/errorresponse"
	"github.com/moldau/moldau/broker/request/server"
	"github.com/moldau/moldau/internal/protocol/healthapi"
)

// health handles a DescribeCluster request that carries a health request. It returns nil for any
// other.
func (h *Handler) health(req *server.Request, r *kmsg.DescribeClusterRequest) kmsg.Response {
	request, ok, err := healthapi.ParseRequest(r)
	if !ok || h.cfg.Diagnose == nil {
		return nil
	}
	if err != nil {
		return errorresponse.New(r, kafka.ErrInvalidRequest, "invalid health request: "+err.Error())
	}
	may := h.accessFor(req)
	if !may.MayCluster(request.Op.Permission()) {
		may.AuditDenied(req.Key)
		return access.DeniedResponse(r, acl.Cluster)
	}
	if request.Service != nil {
		request.Service.Principal = req.Conn.Principal.String()
		request.Service.Trusted = may.MayCluster(acl.Alter)
	}
	body, err := h.cfg.Diagnose(request)
	if err != nil {
		return errorresponse.New(r, kafka.ErrUnknownServerError, err.Error())
	}
	return healthapi.NewResponse(body)
}
