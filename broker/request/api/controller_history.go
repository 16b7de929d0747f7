package api

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/broker/metadata/historyid"
	"github.com/moldau/moldau/broker/request/access"
	"github.com/moldau/moldau/broker/request/server"
)

// exchangeHistory responds to the history ID with which a node starts each connection. A node of a
// later history stops this controller, which may be unable to reach any other controller of that history.
func (h *ControllerHandler) exchangeHistory(c *server.Conn, may *access.Permissions, r *kmsg.ApiVersionsRequest, resp *kmsg.ApiVersionsResponse) {
	theirs, ok := historyid.In(&r.UnknownTags)
	if !ok || r.ClusterID == nil || *r.ClusterID != h.clusterID {
		return
	}
	historyid.Of(h.image()).SetOn(&resp.UnknownTags)
	// Unlike other requests, ApiVersions is also served before authentication.
	if c.Unproven || !may.MayCluster(acl.ClusterAction) {
		return
	}
	if theirs.Term > 0 {
		h.quorum.Fence(uint64(theirs.Term))
	}
}
