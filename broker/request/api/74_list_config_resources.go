package api

import (
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/request/server"
	"github.com/moldau/moldau/internal/protocol/tenant"
)

// listedResources are the resource types that can have a configuration. Tenants come last, and are
// listed only on request, because Kafka's tools do not know their type.
var listedResources = [...]kmsg.ConfigResourceType{
	kmsg.ConfigResourceTypeTopic, kmsg.ConfigResourceTypeBroker, kmsg.ConfigResourceTypeBrokerLogger,
	kmsg.ConfigResourceTypeClientMetrics, kmsg.ConfigResourceTypeGroupConfig, tenant.ResourceType,
}

// listConfigResources handles ListConfigResources (key 74). Version 0 lists only client metrics
// (KIP-714), and version 1 supports all resource types (KIP-1142).
func (h *Handler) listConfigResources(_ *server.Request, r *kmsg.ListConfigResourcesRequest) kmsg.Response {
	resp := kmsg.NewPtrListConfigResourcesResponse()
	requested := []kmsg.ConfigResourceType{kmsg.ConfigResourceTypeClientMetrics}
	if r.Version >= 1 {
		requested = nil
		for _, t := range r.ResourceTypes {
			requested = append(requested, kmsg.ConfigResourceType(t))
		}
		if len(requested) == 0 {
			requested = listedResources[:len(listedResources)-1]
		}
	}
	img := h.cfg.Manager.Image()
	for _, t := range requested {
		if !slices.Contains(listedResources[:], t) {
			resp.ErrorCode, resp.ConfigResources = int16(kafka.ErrUnsupportedVersion), nil
			return resp
		}
	}
	for _, t := range listedResources {
		if slices.Contains(requested, t) {
			for _, name := range resourceNames(img, t) {
				out := kmsg.NewListConfigResourcesResponseConfigResource()
				out.Name, out.Type = name, int8(t)
				resp.ConfigResources = append(resp.ConfigResources, out)
			}
		}
	}
	return resp
}

// resourceNames returns the resources of a type. Groups and client metrics are listed only if they
// have a configuration.
func resourceNames(img *metaimage.Image, t kmsg.ConfigResourceType) (names []string) {
	switch t {
	case kmsg.ConfigResourceTypeTopic:
		for name := range img.Topics() {
			names = append(names, name)
		}
	case kmsg.ConfigResourceTypeBroker, kmsg.ConfigResourceTypeBrokerLogger:
		for id := range img.Brokers() {
			names = append(names, strconv.Itoa(int(id)))
		}
	default:
		for key := range img.Configs() {
			if key.Type == metaimage.ResourceType(t) {
				names = append(names, key.Name)
			}
		}
		slices.Sort(names)
		names = slices.Compact(names)
	}
	return names
}
