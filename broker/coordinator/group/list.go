package group

import (
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/coordinator/group/internal/core"
	"github.com/moldau/moldau/broker/partition/coord"
)

// handleList handles ListGroups (key 16), versions 0 to 5. Version 4 adds the state filter
// (KIP-518) and version 5 the type filter (KIP-848). Filters are case-insensitive, and an unknown
// name matches nothing. The response does not wait for records to be
// committed, because operators also list groups when the cluster is unhealthy.
func (m *Machine) handleList(req *coord.Request, r *kmsg.ListGroupsRequest) {
	resp := kmsg.NewPtrListGroupsResponse()
	for _, id := range core.InKafkaOrder(m.groupIDs()) {
		if g := m.groups[id].Listing(); matches(r.TypesFilter, g.Type) && matches(r.StatesFilter, g.State) {
			resp.Groups = append(resp.Groups, kmsg.ListGroupsResponseGroup{
				Group: id, ProtocolType: g.ProtocolType, GroupState: g.State, GroupType: g.Type,
			})
		}
	}
	m.step.Reply(req, resp)
}

// matches reports whether the filter is empty or contains s.
func matches(filter []string, s string) bool {
	for _, one := range filter {
		if strings.EqualFold(strings.TrimSpace(one), s) || s == "NotReady" && strings.EqualFold(strings.TrimSpace(one), "not_ready") {
			return true
		}
	}
	return len(filter) == 0
}
