package api

import (
	"encoding/json"
	"errors"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/request/access"
	"github.com/moldau/moldau/broker/request/internal/errorresponse"
	"github.com/moldau/moldau/internal/protocol/backupapi"
	"github.com/moldau/moldau/internal/protocol/operation"
)

// backup handles an operation of the backup service.
func (h *Handler) backup(c *operationCall) kmsg.Response {
	result, err := h.cfg.Backup(c.op, c.body)
	return backupResponse(c, result, err)
}

// restore handles an operation that reads a topic from a backup.
func (h *Handler) restore(c *operationCall) kmsg.Response {
	var request backupapi.PlanRequest    // a backupapi.Read has the same field for its topic
	_ = json.Unmarshal(c.body, &request) // the service rejects an invalid body
	if !c.may.May(acl.Read, acl.Topic, request.Topic) {
		auditRestoreDenial(c)
		const message = "a restore requires Read on the topic in the backup"
		return errorresponse.New(c.request, kafka.ErrTopicAuthorizationFailed, message)
	}
	result, err := h.cfg.Backup(c.op, c.body)
	plan, _ := result.(backupapi.Plan)
	if err == nil && plan.Done && !request.DryRun {
		c.may.AuditRestore(request.Topic, request.As, plan.Point.Time())
	}
	return backupResponse(c, result, err)
}

func auditRestoreDenial(c *operationCall) { c.may.AuditDeniedAs(access.RestoreTopic) }

func backupResponse(c *operationCall, result any, err error) kmsg.Response {
	switch {
	case errors.Is(err, kafka.ErrCoordinatorNotAvailable):
		return errorresponse.New(c.request, kafka.ErrCoordinatorNotAvailable, err.Error())
	case err != nil:
		return errorresponse.New(c.request, kafka.ErrUnknownServerError, err.Error())
	}
	return operation.NewResponse(result)
}
