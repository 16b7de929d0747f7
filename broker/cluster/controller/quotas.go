package controller

import (
	"math"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/broker/policy/quota"
)

// alterClientQuotas sets and removes quotas (KIP-546). Each entity succeeds or fails independently.
func (m *Machine) alterClientQuotas(req *kmsg.AlterClientQuotasRequest) ([]metarecord.Record, kmsg.Response) {
	if len(req.Entries) > aclChangesMax {
		return nil, ErrorReply(req, kafka.ErrInvalidRequest, "A request may contain at most 1,000 entities.")
	}
	reply := kmsg.NewPtrAlterClientQuotasResponse()
	var records []metarecord.Record
	for i := range req.Entries {
		e := &req.Entries[i]
		res := kmsg.NewAlterClientQuotasResponseEntry()
		var entity []metarecord.QuotaEntity
		for _, part := range e.Entity {
			entity = append(entity, metarecord.QuotaEntity{EntityType: part.Type, EntityName: part.Name})
			out := kmsg.NewAlterClientQuotasResponseEntryEntity()
			out.Type, out.Name = part.Type, part.Name
			res.Entity = append(res.Entity, out)
		}
		slices.SortFunc(entity, func(a, b metarecord.QuotaEntity) int { return strings.Compare(a.EntityType, b.EntityType) })
		text := checkQuotaEntity(entity)
		keys := make(map[string]bool)
		for _, op := range e.Ops {
			switch {
			case text != "":
			case keys[op.Key]:
				text = "Duplicate quota key " + op.Key
			case !op.Remove:
				text = checkQuota(entity, op.Key, op.Value)
			}
			keys[op.Key] = true
		}
		if text != "" {
			res.ErrorCode, res.ErrorMessage = int16(kafka.ErrInvalidRequest), &text
			reply.Entries = append(reply.Entries, res)
			continue
		}
		for _, op := range e.Ops {
			records = append(records, &metarecord.ClientQuota{Entity: entity, Key: op.Key, Value: op.Value, Remove: op.Remove})
		}
		reply.Entries = append(reply.Entries, res)
	}
	if req.ValidateOnly {
		records = nil
	}
	if len(records) > aclChangesMax {
		return nil, ErrorReply(req, kafka.ErrInvalidRequest, "A request may contain at most 1,000 quotas.")
	}
	return records, reply
}

func checkQuotaEntity(entity []metarecord.QuotaEntity) string {
	if len(entity) == 0 {
		return "Invalid empty client quota entity"
	}
	for i, e := range entity {
		switch {
		case e.EntityType != quota.User && e.EntityType != quota.ClientID && e.EntityType != quota.Address:
			return "Unhandled client quota entity type: " + e.EntityType
		case i > 0 && entity[i-1].EntityType == e.EntityType:
			return "Invalid client quota entity, contains duplicate entity type " + e.EntityType
		case e.EntityName != nil && *e.EntityName == "":
			return "Empty " + e.EntityType + " not supported"
		case e.EntityType == quota.Address && len(entity) > 1:
			return "Invalid quota entity combination, IP entity should not be combined with User or ClientId"
		}
		if e.EntityType == quota.Address && e.EntityName != nil && !acl.IsAddress(*e.EntityName) {
			return *e.EntityName + " is not a valid IP or resolvable host."
		}
	}
	return ""
}

func checkQuota(entity []metarecord.QuotaEntity, key string, value float64) string {
	most := math.Inf(1)
	whole := ""
	switch ip := entity[0].EntityType == quota.Address; {
	case ip && key == quota.Connected:
		whole, most = "an INT", math.MaxInt32
	case !ip && (key == quota.Produce || key == quota.Fetch):
		whole, most = "a LONG", math.MaxInt64
	case !ip && (key == quota.Request || key == quota.Mutation):
	default:
		return "Invalid configuration key " + key
	}
	switch {
	case math.IsNaN(value) || value <= 0:
		return "Quota " + key + " must be greater than 0"
	case value > most:
		return "Proposed value for " + key + " is too large for " + whole + "."
	case whole != "" && math.Abs(value-math.Round(value)) > 1e-6:
		return key + " cannot be a fractional value"
	}
	return ""
}
