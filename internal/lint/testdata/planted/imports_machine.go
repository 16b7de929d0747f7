// in: broker/partition/replica

package replica

import (
	_ "github.com/moldau/moldau/broker/cluster/raftmeta" // want "returns the data to write"
	_ "github.com/moldau/moldau/broker/kafka"
	_ "github.com/moldau/moldau/broker/partition/coord" // want "interact only through the shard"
	_ "github.com/moldau/moldau/broker/storage/batch"
	_ "github.com/moldau/moldau/clock"
	_ "github.com/moldau/moldau/clock/sysclock"        // want "would bypass the simulator"
	_ "github.com/moldau/moldau/disk/memfs"            // want "test doubles"
	_ "github.com/moldau/moldau/disk/vfs"              // want "must not depend on files"
	_ "github.com/moldau/moldau/internal/base/inbox"   // want "has a single caller"
	_ "github.com/moldau/moldau/internal/testkit/peer" // want "test helpers"
	_ "github.com/moldau/moldau/net/transport"         // want "must not depend on files"
)
