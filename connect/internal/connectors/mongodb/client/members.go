package client

import (
	"fmt"
	"slices"
	"strings"
	"sync"

	"go.mongodb.org/mongo-driver/v2/event"
)

// The kinds of servers in the driver's descriptions.
const (
	kindStandalone  = "Standalone"
	kindPrimary     = "RSPrimary"
	kindSecondary   = "RSSecondary"
	kindUninitiated = "RSGhost"
	kindRouter      = "Mongos"
)

// member is the result of the driver's last heartbeat to a server.
type member struct {
	event.ServerDescription
	failure error
}

// members records what the driver has learned about the servers. It is safe for concurrent use.
type members struct {
	mu        sync.Mutex
	byAddress map[string]member
	wanted    []string // the servers of the driver's topology
}

// addressOf returns the address in the ID of a connection, such as host:27017[-3].
func addressOf(connectionID string) string {
	address, _, _ := strings.Cut(connectionID, "[-")
	return address
}

func (m *members) monitor() *event.ServerMonitor {
	m.byAddress = map[string]member{}
	record := func(connectionID string, result member) {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.byAddress[addressOf(connectionID)] = result
	}
	return &event.ServerMonitor{
		ServerHeartbeatSucceeded: func(e *event.ServerHeartbeatSucceededEvent) {
			record(e.ConnectionID, member{ServerDescription: e.Reply})
		},
		ServerHeartbeatFailed: func(e *event.ServerHeartbeatFailedEvent) { record(e.ConnectionID, member{failure: e.Failure}) },
		TopologyDescriptionChanged: func(e *event.TopologyDescriptionChangedEvent) {
			m.mu.Lock()
			defer m.mu.Unlock()
			m.wanted = nil
			for _, s := range e.NewDescription.Servers {
				m.wanted = append(m.wanted, s.Addr.String())
			}
		},
	}
}

func (m *members) get(address string) (member, bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	one, ok := m.byAddress[address]
	return one, ok
}

// sorted returns the addresses of the servers that satisfy a condition.
func (m *members) sorted(condition func(member) bool) (addresses []string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for address, one := range m.byAddress { //det:ok sorted below
		if condition(one) {
			addresses = append(addresses, address)
		}
	}
	slices.Sort(addresses)
	return addresses
}

// settled reports whether every server of the topology has responded or failed.
func (m *members) settled() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return len(m.byAddress) > 0 && !slices.ContainsFunc(m.wanted, func(address string) bool {
		_, known := m.byAddress[address]
		return !known
	})
}

// describe says why each server is not usable. set is the name of the requested replica set.
func (m *members) describe(set string, secure bool) string {
	var reasons []string
	for _, address := range m.sorted(func(member) bool { return true }) {
		reason := "has another role or other tags"
		switch one, _ := m.get(address); {
		case one.failure != nil && !secure && !strings.Contains(one.failure.Error(), "dial tcp"):
			reason = fmt.Sprintf("does not respond: %v (if the server requires TLS, add tls=true to the connection string)", one.failure)
		case one.failure != nil:
			reason = fmt.Sprint("is not reachable: ", one.failure)
		case one.Kind == kindUninitiated:
			reason = "belongs to a replica set that is not initiated"
		case set != "" && set != one.SetName:
			reason = "is not a member of the replica set " + set
		}
		reasons = append(reasons, address+" "+reason)
	}
	if reasons == nil {
		return "no server has responded"
	}
	return strings.Join(reasons, "; ")
}
