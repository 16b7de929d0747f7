package api

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/request/access"
	"github.com/moldau/moldau/broker/request/internal/errorresponse"
	"github.com/moldau/moldau/broker/request/server"
	"github.com/moldau/moldau/internal/protocol/extension"
	"github.com/moldau/moldau/internal/protocol/operation"
)

// operationCall is one request in the envelope of package operation.
type operationCall struct {
	request *kmsg.DescribeClusterRequest
	op      operation.Op
	body    []byte
	may     access.Permissions
}

// operationRule is a row of the dispatch table.
type operationRule struct {
	// permission is the operation on the cluster that the caller needs.
	permission  acl.Operation
	serve       func(*Handler, *operationCall) kmsg.Response
	auditDenial func(*operationCall)
}

// operationRules is the dispatch table of the operations. A test compares it with the table of protocol
// extensions.
var operationRules = [...]operationRule{
	extension.OpBackupStatus:          {acl.Describe, (*Handler).backup, auditDenial},
	extension.OpBackupList:            {acl.Describe, (*Handler).backup, auditDenial},
	extension.OpBackupNow:             {acl.Alter, (*Handler).backup, auditDenial},
	extension.OpBackupVerify:          {acl.Alter, (*Handler).backup, auditDenial},
	extension.OpRestorePlan:           {acl.Alter, (*Handler).restore, auditRestoreDenial},
	extension.OpRestoreRead:           {acl.Alter, (*Handler).restore, auditRestoreDenial},
	extension.OpStoreReplace:          {acl.Alter, (*Handler).store, auditStoreDenial},
	extension.OpStoreRebuild:          {acl.Alter, (*Handler).store, auditStoreDenial},
	extension.OpBackupPing:            {acl.ClusterAction, (*Handler).backup, auditDenial},
	extension.OpBackupHold:            {acl.ClusterAction, (*Handler).backup, auditDenial},
	extension.OpBackupRelease:         {acl.ClusterAction, (*Handler).backup, auditDenial},
	extension.OpBackupUpload:          {acl.ClusterAction, (*Handler).backup, auditDenial},
	extension.OpBackupForwardedStatus: {acl.ClusterAction, (*Handler).backup, auditDenial},
	extension.OpBackupForwardedNow:    {acl.ClusterAction, (*Handler).backup, auditDenial},
}

// operation authorizes and handles a DescribeCluster request that carries an operation. It returns nil for
// any other request. req is nil for a call from within the node.
func (h *Handler) operation(req *server.Request, r *kmsg.DescribeClusterRequest) kmsg.Response {
	op, body, ok := operation.ParseRequest(r)
	if !ok {
		return nil
	}
	if int(op) >= len(operationRules) || operationRules[op].serve == nil {
		message := fmt.Sprintf("broker %d does not support operation %d: upgrade the broker", h.cfg.NodeID, op)
		return errorresponse.New(r, kafka.ErrUnsupportedVersion, message)
	}
	rule := operationRules[op]
	call := &operationCall{request: r, op: op, body: body}
	if req != nil {
		call.may = h.accessFor(req)
	}
	if !call.may.MayCluster(rule.permission) {
		rule.auditDenial(call)
		return access.DeniedResponse(r, acl.Cluster)
	}
	return rule.serve(h, call)
}

func auditDenial(c *operationCall) { c.may.AuditDeniedAs(kmsg.NameForKey(c.request.Key())) }
