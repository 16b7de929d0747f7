package server

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/protocol/healthapi"
)

// A busy client is listed across its connections, even if it arrives when the table is full.
func TestBusiestClients(t *testing.T) {
	s, now := &Server{}, clock.Mono(1)
	connect := func() *Conn { return &Conn{srv: s, Host: "h", Principal: acl.User("ann")} }
	send := func(c *Conn, id string, bytes int) {
		c.countRequest(&Request{Key: keyProduce, ClientID: []byte(id), times: times{arrived: now}}, bytes)
		c.countSent(1)
	}
	steady, flood, changing := connect(), connect(), connect()
	send(steady, "steady", 1<<20)
	send(connect(), "steady", 1<<20)
	for i := range 3 * clientsMax {
		send(changing, fmt.Sprint(i, strings.Repeat("x", 1000)), 1)
	}
	send(flood, "flood", 1)
	now = now.Add(clientSweepEvery)
	send(steady, "steady", 1<<20)
	send(flood, "flood", 7)

	all := s.Clients()
	party := func(id string) healthapi.Party { return healthapi.Party{Name: id, Principal: "User:ann", Host: "h"} }
	for _, want := range []healthapi.Traffic{{Party: party("steady"), BytesIn: 3 << 20, BytesOut: 3, Requests: 3}, {Party: party("flood"), BytesIn: 7, BytesOut: 1, Requests: 1}} {
		if !slices.Contains(all, want) {
			t.Errorf("%+v is missing", want)
		}
	}
	if len(all) > clientsMax || slices.ContainsFunc(all, func(c healthapi.Traffic) bool { return len(c.Name) > clientIDBytesMax }) {
		t.Errorf("the %d clients exceed a limit", len(all))
	}
	request := &Request{Key: keyProduce, ClientID: []byte("steady")}
	if allocations := testing.AllocsPerRun(10, func() { steady.countRequest(request, 1) }); allocations != 0 {
		t.Errorf("a request allocates %v times", allocations)
	}
}
