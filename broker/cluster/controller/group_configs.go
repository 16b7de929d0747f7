package controller

import (
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
)

// GroupConfigValidator is an optional interface for a ConfigValidator. Without it, the controller
// rejects group configurations.
type GroupConfigValidator interface {
	// ValidateGroup checks one setting of a group.
	ValidateGroup(name, value string) error
	// ValidateGroupSet checks that a group's settings are consistent and within the brokers' limits.
	ValidateGroupSet(group, defaultBroker Settings) error
}

// groupValidator returns the validator of group configurations, or nil.
func (x *decisionBuilder) groupValidator() GroupConfigValidator {
	v, _ := x.m.cfg.Configs.(GroupConfigValidator)
	return v
}

// checkGroupResource returns an error if configs cannot be set on the group. The group does not
// need to exist, and its configs remain when it is deleted, as in Kafka.
func (x *decisionBuilder) checkGroupResource(name string) *apiError {
	switch {
	case name == "":
		return apiErrorf(kafka.ErrInvalidRequest, "Default group resources are not allowed.")
	case x.groupValidator() == nil:
		return apiErrorf(kafka.ErrInvalidRequest, "Group configurations are not supported.")
	case x.img.Level() < metaimage.LevelGroupProtocols:
		return apiErrorf(kafka.ErrUnsupportedVersion, "Not all nodes of the cluster support group configurations. Upgrade the nodes that run an older version.")
	}
	return nil
}

func (x *decisionBuilder) checkGroupSettings(after namedSettings) *apiError {
	if err := x.groupValidator().ValidateGroupSet(after, x.img.ExplicitConfigs(metaimage.Resource{Type: metaimage.ResourceBroker})); err != nil {
		return toAPIError(err)
	}
	return nil
}
