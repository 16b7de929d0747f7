// in: broker/request/api

package api

import (
	_ "github.com/moldau/moldau/broker/cluster/raftmeta" // want "handlers reach the controller through its protocol"
	"github.com/moldau/moldau/broker/coordinator/group"
	"github.com/moldau/moldau/broker/partition/replica"
	_ "github.com/moldau/moldau/disk/vfs" // want "never by path"
)

var (
	_ replica.Fetch
	_ *replica.Replica // want "would be a data race"
	_ = group.New      // want "would be a data race"
)
