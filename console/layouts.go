package console

import (
	"fmt"

	"github.com/moldau/moldau/console/internal/layout"
	"github.com/moldau/moldau/internal/service"
)

// loadLayouts reads the descriptor files and the formats of topics.
func loadLayouts(h *service.Host) (c layout.Config, err error) {
	for _, file := range h.Settings.List("moldau.console.protobuf.descriptors") {
		data, err := h.ReadFile(file)
		if err == nil {
			err = c.AddDescriptors(data)
		}
		if err != nil {
			return c, fmt.Errorf("invalid value %q for setting moldau.console.protobuf.descriptors: %w", file, err)
		}
	}
	for _, rule := range h.Settings.List("moldau.console.formats") {
		if err := c.AddRule(rule); err != nil {
			return c, fmt.Errorf("invalid value %q for setting moldau.console.formats: %w", rule, err)
		}
	}
	return c, nil
}
