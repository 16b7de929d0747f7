package controller

import (
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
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
	defaults := x.img.ExplicitConfigs(metaimage.Resource{Type: metaimage.ResourceBroker})
	if err := x.m.cfg.Configs.ValidateGroupSet(after, defaults); err != nil {
		return toAPIError(err)
	}
	return nil
}
