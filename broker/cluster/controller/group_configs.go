package controller

import (
	"strings"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/internal/protocol/clusterlevel"
)

// checkGroupResource returns an error if configs cannot be set on the group. The group does not
// need to exist, and its configs remain when it is deleted, as in Kafka.
func (x *decisionBuilder) checkGroupResource(name string) *apiError {
	if name == "" {
		return apiErrorf(kafka.ErrInvalidRequest, "Default group resources are not allowed.")
	}
	return nil
}

func (x *decisionBuilder) checkGroupSettings(after namedSettings) *apiError {
	for _, s := range after {
		// A leader of version 0.5.0 would deliver the records in any order.
		if strings.HasPrefix(s.Name, "moldau.share.order") && x.img.Level() < clusterlevel.Version06 {
			return apiErrorf(kafka.ErrInvalidConfig, "%s needs cluster level %d: finalize the upgrade first.",
				s.Name, clusterlevel.Version06)
		}
	}
	defaults := x.img.ExplicitConfigs(metaimage.Resource{Type: metaimage.ResourceBroker})
	if err := x.m.cfg.Configs.ValidateGroupSet(after, defaults); err != nil {
		return toAPIError(err)
	}
	return nil
}
