package api

import (
	"encoding/json"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/request/access"
	"github.com/moldau/moldau/broker/request/internal/errorresponse"
	"github.com/moldau/moldau/broker/request/server"
	"github.com/moldau/moldau/internal/protocol/backupapi"
	"github.com/moldau/moldau/internal/protocol/storeapi"
)

// store handles a DescribeCluster request that carries a request of package storeapi. It returns nil
// for any other.
func (h *Handler) store(req *server.Request, r *kmsg.DescribeClusterRequest) kmsg.Response {
	op, body, _ := backupapi.ParseRequest(r)
	if op != storeapi.OpReplace && op != storeapi.OpRebuild || h.cfg.ReplaceStore == nil {
		return nil
	}
	var request storeapi.Rebuild // includes the fields of a Replace
	if err := json.Unmarshal(body, &request); err != nil {
		return errorresponse.New(r, kafka.ErrInvalidRequest, "invalid store request: "+err.Error())
	}
	name, detail := "ReplaceStore", ""
	if op == storeapi.OpRebuild {
		name, detail = "RebuildManifest", request.Topic+":"+strconv.Itoa(int(request.Partition))
	}
	may := h.accessFor(req)
	if !may.MayCluster(acl.Alter) {
		may.AuditRepair(name, detail, false, kafka.ErrNone)
		return access.DeniedResponse(r, acl.Cluster)
	}
	var result any
	var err error
	started := true
	if op == storeapi.OpRebuild {
		result, started, err = h.cfg.Tier.Rebuild(request)
	} else {
		result, err = h.cfg.ReplaceStore(storeapi.Replace{Execute: request.Execute})
	}
	code := kafka.ErrNone
	if err != nil {
		code = kafka.ErrUnknownServerError
	}
	if request.Execute && (started || err != nil) {
		may.AuditRepair(name, detail, true, code)
	}
	if err != nil {
		return errorresponse.New(r, code, err.Error())
	}
	return backupapi.NewResponse(result)
}
