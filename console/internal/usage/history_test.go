package usage

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/moldau/moldau/console/watch"
	"github.com/moldau/moldau/internal/protocol/healthapi"
)

// report returns the totals of a broker that has received 1,000 bytes in 10 requests each second. A
// request waits 4 ms for a sync of 3 ms.
func report(id int32, startMs, now int64) healthapi.Node {
	s := uint64(now-startMs) / 1000
	traffic := []healthapi.Traffic{{Party: healthapi.Party{Name: "orders"}, BytesIn: 1000 * s, Requests: 10 * s}}
	return healthapi.Node{ID: id, Usage: &healthapi.Usage{
		StartMs: startMs, UptimeMs: now - startMs, BytesIn: 1000 * s, CPUSeconds: float64(s) / 2,
		Broker: &healthapi.BrokerUsage{
			Produce: healthapi.Latency{Count: 10 * s, Ms: healthapi.Phases{remotePhase: float64(40 * s)}}, Topics: traffic,
			Disks: []healthapi.DiskUsage{{Path: "/fast", Syncs: s, SyncMs: float64(s)}, {Path: "/slow", Syncs: s, SyncMs: float64(3 * s)}},
		},
	}}
}

func expect(t *testing.T, value any, parts ...string) {
	t.Helper()
	text, err := json.Marshal(value)
	for _, part := range parts {
		if err != nil || !strings.Contains(string(text), part) {
			t.Errorf("%s is missing from %s (%v)", part, text, err)
		}
	}
}

func TestChartsAndMarks(t *testing.T) {
	var h History
	picture := func(at int64, leader int32) *watch.Picture {
		return &watch.Picture{At: at, Controller: leader, Topics: map[string]*watch.Topic{"orders": {Partitions: []watch.Partition{{Leader: leader}}}}}
	}
	first := func(now int64, changes ...healthapi.ConfigChange) healthapi.Node {
		r := report(1, 0, now)
		r.Usage.Broker.Changes = changes
		r.Services = []healthapi.Service{{Kind: BrokerKind, URL: "http://a:1", Usage: &healthapi.Usage{UptimeMs: now / 2000 * 2000, RecordsIn: uint64(now / 2000)}}}
		return r
	}
	change := healthapi.ConfigChange{Offset: 7, Topic: "orders"}
	h.Add(1000, picture(1000, 2), []healthapi.Node{first(1000), report(2, 0, 1000)}, rowsMax)
	h.Add(2000, picture(2000, 2), []healthapi.Node{first(2000), report(2, 0, 2000)}, rowsMax)
	h.Add(3000, picture(3000, 1), []healthapi.Node{first(3000, change)}, rowsMax)
	h.Add(4000, picture(4000, 1), []healthapi.Node{first(4000, change), report(2, 3500, 4000)}, rowsMax)

	expect(t, h.Charts("", 0, 5000), `"times":[2000,3000,4000]`, `"In","values":[2000,1000,1000]`, `"Disk and replicas","values":[4,4,4]`,
		`"Broker 2","process":"broker-2","values":[0.5,null,null]`, `"Local","values":[null,null,null]`)
	expect(t, h.Charts("broker-1", 0, 5000), `"/slow","process":"broker-1","values":[3,3,3]`)
	service := h.Processes()[2]
	expect(t, service, `"kind":"service","name":"service at a:1"`)
	expect(t, h.Charts(service.ID, 0, 5000), `"Consumed","values":[0.5,0.5,0.5]`)
	expect(t, h.Requests("", 1000, 2000), `{"name":"orders","bytesIn":2000,"bytesOut":0,"requests":20}`)
	var marks []string
	for _, m := range h.Marks("", 0, 5000, func(string) bool { return true }) {
		marks = append(marks, fmt.Sprint(m.At, " ", m.Text))
	}
	want := "3000 Node 1 became the active controller; 3000 New leader for 1 partition; 3000 Changed the configuration of topic orders; 3500 Broker 2 restarted"
	if got := strings.Join(marks, "; "); got != want {
		t.Errorf("got %q", got)
	}
	expect(t, h.Marks("", 0, 5000, func(string) bool { return false }), `"Changed the configuration of 1 topic"`)
}

// Merged frames keep the average of a rate, and the maximum of a level.
func TestHistoryIsBounded(t *testing.T) {
	const rowLimit, stepMs, spikeAt = 500, 60_000, 3 * 60 * 60_000
	var h History
	var now int64
	for now < dayMs+spikeAt/2 {
		now += stepMs
		r := report(1, 0, now)
		if now == spikeAt {
			r.Usage.LagRecords = 99
		}
		h.Add(now, &watch.Picture{}, []healthapi.Node{r}, rowLimit)
	}
	if len(h.frames) != rowLimit || h.frames[0].toMs < now-dayMs || h.frames[0].fromMs > now-dayMs {
		t.Errorf("%d frames start at %d", len(h.frames), h.frames[0].fromMs)
	}
	c := h.Charts("", 0, now)
	peaks := map[string]string{}
	for _, chart := range c.Charts {
		peaks[chart.ID] = fmt.Sprintf("%.0f", chart.Lines[0].Values.peak())
	}
	if len(c.Times) > pointsMax+1 || peaks["lag"] != "99" || peaks["bytes"] != "1000" {
		t.Errorf("%d points have the peaks %v", len(c.Times), peaks)
	}
}

func TestReplicationBetweenRacks(t *testing.T) {
	var h History
	for _, now := range []int64{1000, 2000} {
		r := report(1, 0, now)
		r.Usage.Broker.CrossRack = healthapi.CrossRack{Network: uint64(now / 100), Store: uint64(now)}
		r.Usage.Broker.Topics[0].CrossRack = r.Usage.Broker.CrossRack
		r.Usage.Broker.StoreRequests = uint64(now / 250)
		h.Add(now, &watch.Picture{At: now}, []healthapi.Node{r}, rowsMax)
	}
	expect(t, h.Charts("", 0, 3000), `"Network","values":[10]`, `"Object store","values":[1000]`, `"Requests","values":[4]`)
	expect(t, h.Requests("", 0, 3000), `"crossRackNetwork":10,"crossRackStore":1000`)
}
