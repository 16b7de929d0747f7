package api

import (
	"encoding/json"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/request/internal/errorresponse"
	"github.com/moldau/moldau/internal/protocol/operation"
	"github.com/moldau/moldau/internal/protocol/storeapi"
)

// store handles an operation of package storeapi.
func (h *Handler) store(c *operationCall) kmsg.Response {
	var request storeapi.Rebuild // includes the fields of a Replace
	if err := json.Unmarshal(c.body, &request); err != nil {
		return errorresponse.New(c.request, kafka.ErrInvalidRequest, "invalid store request: "+err.Error())
	}
	var result any
	var err error
	started := true
	if c.op == storeapi.OpRebuild {
		result, started, err = h.cfg.Tier.Rebuild(request)
	} else {
		result, err = h.cfg.ReplaceStore(storeapi.Replace{Execute: request.Execute})
	}
	code := kafka.ErrNone
	if err != nil {
		code = kafka.ErrUnknownServerError
	}
	if request.Execute && (started || err != nil) {
		name, detail := storeAuditNames(c.op, request)
		c.may.AuditRepair(name, detail, true, code)
	}
	if err != nil {
		return errorresponse.New(c.request, code, err.Error())
	}
	return operation.NewResponse(result)
}

func auditStoreDenial(c *operationCall) {
	var request storeapi.Rebuild
	_ = json.Unmarshal(c.body, &request) // a denial is audited even if the body is invalid
	name, detail := storeAuditNames(c.op, request)
	c.may.AuditRepair(name, detail, false, kafka.ErrNone)
}

// storeAuditNames returns the name of an operation in the audit log, and the partition that it concerns.
func storeAuditNames(op operation.Op, request storeapi.Rebuild) (name, detail string) {
	if op == storeapi.OpRebuild {
		return "RebuildManifest", request.Topic + ":" + strconv.Itoa(int(request.Partition))
	}
	return "ReplaceStore", ""
}
