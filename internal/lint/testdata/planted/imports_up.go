// in: broker/metadata/metarecord

package metarecord

import (
	_ "github.com/moldau/moldau/broker/partition/replica" // want "imports must point down"
	_ "github.com/moldau/moldau/broker/request/server"    // want "imports must point down"
	_ "github.com/moldau/moldau/broker/storage/batch"
)
