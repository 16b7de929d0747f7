// in: connect/worker

package worker

import (
	_ "github.com/moldau/moldau/connect/avro"
	_ "github.com/moldau/moldau/registry" // want "only through their HTTP APIs"
	_ "github.com/moldau/moldau/serde"
)
