package health

import (
	"strings"
	"testing"

	"github.com/moldau/moldau/internal/protocol/healthapi"
)

func TestServiceUnreachable(t *testing.T) {
	const loopback = "http://127.0.0.1:8088"
	for name, c := range map[string]struct {
		kind, peerBroker, peerURL, peerGroup string
		findings                             int
	}{
		"both on loopback":             {"sql", "b:9092", loopback, "g", 2},
		"one on loopback":              {"connect", "b:9092", "http://b:8088", "g", 1},
		"a registry that only follows": {"registry", "b:9092", "http://b:8088", "g", 0},
		"the same host":                {"sql", "a:9192", "http://127.0.0.1:1", "g", 0},
		"another group":                {"sql", "b:9092", loopback, "other", 0},
	} {
		f := &Facts{Brokers: []Broker{
			{ID: 1, Address: "a:9092", Report: &healthapi.Node{Services: []healthapi.Service{{Kind: c.kind, URL: loopback, Group: "g", Node: new(int32(1))}}}},
			{ID: 2, Address: c.peerBroker, Report: &healthapi.Node{Services: []healthapi.Service{{Kind: c.kind, URL: c.peerURL, Group: c.peerGroup, Node: new(int32(2))}}}},
		}}
		found := 0
		for _, finding := range Evaluate(f, false).Findings {
			if finding.Check == "service-unreachable" && strings.Contains(finding.Remedy, "moldau.services.inherit=true") {
				found++
			}
		}
		if found != c.findings {
			t.Errorf("%s: %d findings, want %d", name, found, c.findings)
		}
	}
}
