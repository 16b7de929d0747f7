package controller

import (
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/internal/protocol/clusterlevel"
	"github.com/moldau/moldau/internal/protocol/topictable"
)

// checkTopicTable validates the properties of package topictable. Only Connect acts on them.
func (x *decisionBuilder) checkTopicTable(topic string, after namedSettings) *apiError {
	for _, s := range after {
		switch {
		case !topictable.IsProperty(s.Name):
		case x.img.Level() < clusterlevel.Version06: // the workers of version 0.5.0 cannot run the table's task
			return apiErrorf(kafka.ErrInvalidConfig, "%s needs cluster level %d: finalize the upgrade first.",
				s.Name, clusterlevel.Version06)
		case x.isInternal(topic):
			return apiErrorf(kafka.ErrInvalidConfig, "The internal topic %s cannot be a table.", topic)
		}
	}
	return nil
}
