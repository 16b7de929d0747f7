// in: broker/storage/seglog

package seglog

import (
	_ "github.com/moldau/moldau/broker/storage/batch"
	_ "github.com/moldau/moldau/clock"
	_ "github.com/moldau/moldau/disk/vfs"               // want "must not depend on files"
	_ "github.com/moldau/moldau/internal/base/longlock" // want "has a single caller"
	_ "github.com/moldau/moldau/net/transport"          // want "must not depend on files"
)
