// in: disk/memfs

package memfs

import (
	_ "github.com/moldau/moldau/broker/kafka" // want "must not depend on their users"
	_ "github.com/moldau/moldau/clock"
	_ "github.com/moldau/moldau/disk/osfs" // want "must not reach the real one"
	_ "github.com/moldau/moldau/disk/vfs"
)
