// in: broker/cluster/controller

package controller

import (
	_ "github.com/moldau/moldau/broker/cluster/uplink" // want "the code that drives it"
	_ "github.com/moldau/moldau/broker/metadata/metaimage"
	_ "github.com/moldau/moldau/broker/metadata/metaimage/published" // want "the code that drives it"
)
