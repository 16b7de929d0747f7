package api

import (
	"encoding/json"
	"errors"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/request/access"
	"github.com/moldau/moldau/broker/request/internal/errorresponse"
	"github.com/moldau/moldau/broker/request/server"
	"github.com/moldau/moldau/internal/protocol/backupapi"
)

// backup handles a DescribeCluster request that carries a backup request. It returns nil for any
// other. req is nil for a call from within the node.
func (h *Handler) backup(req *server.Request, r *kmsg.DescribeClusterRequest) kmsg.Response {
	op, body, ok := backupapi.ParseRequest(r)
	if !ok || h.cfg.Backup == nil {
		return nil
	}
	var may access.Permissions
	if req != nil {
		may = h.accessFor(req)
	}
	name, restores := kmsg.NameForKey(r.Key()), op == backupapi.OpPlan || op == backupapi.OpRead
	if restores {
		name = access.RestoreTopic
	}
	if !may.MayCluster(backupPermission(op)) {
		may.AuditDeniedAs(name)
		return access.DeniedResponse(r, acl.Cluster)
	}
	var restore backupapi.PlanRequest // a backupapi.Read has the same field for its topic
	if restores {
		_ = json.Unmarshal(body, &restore) // the service rejects an invalid body
		if !may.May(acl.Read, acl.Topic, restore.Topic) {
			may.AuditDeniedAs(name)
			return errorresponse.New(r, kafka.ErrTopicAuthorizationFailed, "a restore requires Read on the topic in the backup")
		}
	}
	result, err := h.cfg.Backup(op, body)
	if errors.Is(err, kafka.ErrCoordinatorNotAvailable) {
		return errorresponse.New(r, kafka.ErrCoordinatorNotAvailable, err.Error())
	}
	if err != nil {
		return errorresponse.New(r, kafka.ErrUnknownServerError, err.Error())
	}
	if plan, ok := result.(backupapi.Plan); ok && plan.Done && !restore.DryRun {
		may.AuditRestore(restore.Topic, restore.As, plan.Point.Time())
	}
	return backupapi.NewResponse(result)
}

// backupPermission returns the operation on the cluster that a backup request requires.
func backupPermission(op backupapi.Op) acl.Operation {
	switch op {
	case backupapi.OpStatus, backupapi.OpList:
		return acl.Describe
	case backupapi.OpNow, backupapi.OpVerify, backupapi.OpPlan, backupapi.OpRead:
		return acl.Alter
	}
	return acl.ClusterAction
}
