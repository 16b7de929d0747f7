package api

import (
	"maps"
	"slices"
	"strconv"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/policy/tenancy"
	"github.com/moldau/moldau/internal/protocol/tenant"
)

// describeTenant returns the stored properties of a tenant, and its usage as read-only properties.
// For the empty name, it returns the cluster's topic policy. names selects properties, unless it is
// nil.
func (h *Handler) describeTenant(img *metaimage.Image, name string, names []string) ([]config.Description, kafka.ErrorCode, string) {
	set := h.cfg.Tenants.At(img)
	stored := set.Properties(name)
	all := maps.Clone(stored)
	if t := set.Named(name); t != nil {
		var u tenancy.Usage
		h.cfg.Tenants.WithMeter(func(m *tenancy.Meter) { u = m.Total(name) })
		topics, partitions := tenancy.Count(img, t)
		for key, n := range map[string]int64{ //det:ok sorted below
			tenant.UsedTopics: int64(topics), tenant.UsedPartitions: int64(partitions), tenant.UsedBytes: u.Bytes,
			tenant.UsedConnections: u.Connections, tenant.UsedProduceRate: u.ProduceRate, tenant.UsedConsumeRate: u.ConsumeRate,
		} {
			all[key] = strconv.FormatInt(n, 10)
		}
	} else if name != "" {
		return nil, kafka.ErrResourceNotFound, "tenant " + strconv.Quote(name) + " does not exist"
	}
	var list []config.Description
	for _, key := range slices.Sorted(maps.Keys(all)) {
		if _, writable := stored[key]; names == nil || slices.Contains(names, key) {
			list = append(list, config.Description{Name: key, Value: all[key], ReadOnly: !writable, Type: config.String})
		}
	}
	return list, kafka.ErrNone, ""
}
