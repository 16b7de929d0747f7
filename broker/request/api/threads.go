package api

import (
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/request/server"
)

// threadErrors maps a broker resource name to an error message if the update would change one of
// this broker's thread counts by too much. In a mixed cluster, it also has the errors of checkForKafka.
type threadErrors map[string]string

// check validates the update of one resource, if it is this broker or the cluster-wide default.
func (j threadErrors) check(h *Handler, kind kmsg.ConfigResourceType, name string, change config.Change) {
	if kind != kmsg.ConfigResourceTypeBroker {
		return
	}
	change.All = name == ""
	applies := change.All || name == strconv.Itoa(int(h.cfg.NodeID))
	if h.underKafka() {
		if err := checkForKafka(change, applies); err != nil {
			j[name] = err.Error()
			return
		}
	}
	if !applies {
		return
	}
	if err := config.ValidateThreads(h.cfg.Layers(h.cfg.Manager.Image(), ""), change); err != nil {
		j[name] = err.Error()
	}
}

// has reports whether a resource is rejected. All entries for the same resource are rejected
// together.
func (j threadErrors) has(kind kmsg.ConfigResourceType, name string) bool {
	return kind == kmsg.ConfigResourceTypeBroker && j[name] != ""
}

func (h *Handler) threadErrorsOf(r *kmsg.IncrementalAlterConfigsRequest) threadErrors {
	found := threadErrors{}
	for _, res := range r.Resources {
		values := make(map[string]*string, len(res.Configs))
		for _, c := range res.Configs {
			switch c.Op {
			case kmsg.IncrementalAlterConfigOpSet:
				if c.Value != nil { // the controller rejects a null value
					values[c.Name] = c.Value
				}
			case kmsg.IncrementalAlterConfigOpDelete:
				values[c.Name] = nil
			}
		}
		found.check(h, res.ResourceType, res.ResourceName, config.Change{Values: values})
	}
	return found
}

// alterConfigs handles AlterConfigs (key 33), which replaces the whole configuration of a resource.
// It does not support loggers.
func (h *Handler) alterConfigs(req *server.Request, r *kmsg.AlterConfigsRequest) kmsg.Response {
	found := threadErrors{}
	for _, res := range r.Resources {
		values := make(map[string]*string, len(res.Configs))
		for _, c := range res.Configs {
			values[c.Name] = c.Value
		}
		found.check(h, res.ResourceType, res.ResourceName, config.Change{Whole: true, Values: values})
	}
	resp := kmsg.NewPtrAlterConfigsResponse()
	rest := *r
	rest.Resources = slices.DeleteFunc(slices.Clone(r.Resources), func(res kmsg.AlterConfigsRequestResource) bool {
		return found.has(res.ResourceType, res.ResourceName)
	})
	if len(rest.Resources) > 0 || len(r.Resources) == 0 {
		resp = asBroker(h.forwardFor(req, &rest)).(*kmsg.AlterConfigsResponse)
	}
	for _, res := range r.Resources {
		if !found.has(res.ResourceType, res.ResourceName) {
			continue
		}
		out := kmsg.NewAlterConfigsResponseResource()
		out.ResourceType, out.ResourceName = res.ResourceType, res.ResourceName
		out.ErrorCode, out.ErrorMessage = int16(kafka.ErrInvalidRequest), ptr(found[res.ResourceName])
		resp.Resources = append(resp.Resources, out)
	}
	return resp
}
