package api

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/broker/request/server"
)

// describeQuotas handles DescribeClientQuotas (key 48, KIP-546).
func (h *Handler) describeQuotas(_ *server.Request, r *kmsg.DescribeClientQuotasRequest) kmsg.Response {
	resp := kmsg.NewPtrDescribeClientQuotasResponse()
	resp.Entries = []kmsg.DescribeClientQuotasResponseEntry{}
	at := map[string]int{}
	for q := range h.cfg.Manager.Image().Quotas() {
		if !quotaMatches(r, q.Entity) {
			continue
		}
		key := metaimage.QuotaEntityText(q.Entity)
		i, ok := at[key]
		if !ok {
			i = len(resp.Entries)
			at[key] = i
			out := kmsg.NewDescribeClientQuotasResponseEntry()
			for _, e := range q.Entity {
				part := kmsg.NewDescribeClientQuotasResponseEntryEntity()
				part.Type, part.Name = e.EntityType, e.EntityName
				out.Entity = append(out.Entity, part)
			}
			resp.Entries = append(resp.Entries, out)
		}
		v := kmsg.NewDescribeClientQuotasResponseEntryValue()
		v.Key, v.Value = q.Key, q.Value
		resp.Entries[i].Values = append(resp.Entries[i].Values, v)
	}
	return resp
}

// quotaMatches reports whether an entity matches every component of the filter. In strict mode the
// entity must have no other components.
func quotaMatches(r *kmsg.DescribeClientQuotasRequest, entity []metarecord.QuotaEntity) bool {
	for _, c := range r.Components {
		found := false
		for _, e := range entity {
			if e.EntityType != c.EntityType {
				continue
			}
			switch c.MatchType {
			case kmsg.QuotasMatchTypeExact:
				found = e.EntityName != nil && c.Match != nil && *e.EntityName == *c.Match
			case kmsg.QuotasMatchTypeDefault:
				found = e.EntityName == nil
			default:
				found = true
			}
		}
		if !found {
			return false
		}
	}
	return !r.Strict || len(entity) == len(r.Components)
}

// AddressRate returns the connection creation quota of an address in connections per second, or 0
// if there is none.
func (h *Handler) AddressRate(img *metaimage.Image, host string) float64 {
	return h.quotas.AddressRate(img, host)
}
