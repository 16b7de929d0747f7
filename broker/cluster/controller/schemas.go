package controller

import (
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/internal/protocol/schemaapi"
)

// checkSchemaValidation rejects the properties of schema validation while an older release may lead the topic.
func (x *decisionBuilder) checkSchemaValidation(s Settings) *apiError {
	for _, name := range schemaapi.Properties() {
		if _, set := s.Get(name); set && x.img.Level() < metaimage.LevelSchemaValidation {
			return apiErrorf(kafka.ErrInvalidConfig, "%s requires cluster level %d. Run moldau cluster finalize.", name, metaimage.LevelSchemaValidation)
		}
	}
	_, hasContext := s.Get(schemaapi.ContextProperty)
	if hasContext && x.img.Level() < metaimage.LevelSchemaContext {
		return apiErrorf(kafka.ErrInvalidConfig, "%s requires cluster level %d. Run moldau cluster finalize.", schemaapi.ContextProperty, metaimage.LevelSchemaContext)
	}
	return nil
}
