// Package iceberg provides a sink that writes records exactly once to the Apache Iceberg tables of
// a REST catalog.
package iceberg

import (
	"github.com/moldau/moldau/connect/connectors/internal/iceberg"
	"github.com/moldau/moldau/connect/sdk"
)

// Sink returns the connector that writes records to Iceberg tables.
func Sink() *sdk.Connector { return iceberg.Sink() }
