package dataflow

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/internal/client/admin/groupinfo"
	"github.com/moldau/moldau/internal/client/mirroring/mirrorinfo"
	"github.com/moldau/moldau/internal/httpclient/connectclient"
	"github.com/moldau/moldau/internal/httpclient/jsonapi"
	"github.com/moldau/moldau/internal/protocol/streamsinfo"
)

func withTopics(names ...string) *Facts {
	f := &Facts{Topics: map[string]Topic{}, AllTopics: true}
	for _, name := range names {
		f.Topics[name] = Topic{Rate: new(5.0)}
	}
	return f
}

func stable(name, assignor, userData string, topics ...string) Group {
	members := []groupinfo.Member{{Subscribed: topics, UserData: []byte(userData)}}
	return NewGroup(&groupinfo.Group{Name: name, Type: groupinfo.Classic, State: "Stable", Assignor: assignor, Members: members})
}

func running(name, kind string, config map[string]string, active ...string) connector {
	state := connectclient.State{State: "RUNNING"}
	return connector{name: name, active: active, Entry: connectclient.Entry{
		Info:   connectclient.Info{Type: kind, Config: config},
		Status: connectclient.Status{Connector: state, Tasks: []connectclient.State{state}},
	}}
}

func expectEdges(t *testing.T, v View, want ...string) {
	t.Helper()
	var got []string
	for _, e := range v.Edges {
		got = append(got, fmt.Sprintf("%s > %s (%s)", e.From, e.To, e.Role))
	}
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		t.Errorf("got the edges\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

func TestConnectors(t *testing.T) {
	f := withTopics("db.a", "xdb.a", "old")
	f.connectors = []connector{
		running("cdc", "source", map[string]string{"topic": "old", "transforms": "route"}, "db.a", "deleted"),
		running("lake", "sink", map[string]string{
			"topics.regex": `db\..*`, "consumer.override.group.id": "custom",
			deadLetterProperty: "dlq", "errors.tolerance": "all",
		}),
		running("typo", "unknown", map[string]string{"topics": "xdb.a, absent"}),
	}
	f.Groups = []Group{stable("custom", "range", "", "db.a", "old")}
	f.Groups[0].Lags = map[string]*Lag{"db.a": {Records: 7}, "old": {Records: 100}}
	g := Build(f)
	expectEdges(t, g.View(Selection{}),
		"connector:cdc > topic:db.a (writes)", "topic:db.a > connector:lake (reads)", "connector:lake > topic:dlq (writes dead letters)",
		"topic:xdb.a > connector:typo (reads)", "topic:absent > connector:typo (reads)")
	expectEdges(t, g.View(Selection{Problems: true}), "topic:absent > connector:typo (reads)")
	if lag, rate := g.nodes["connector:lake"].Lag.Records, *g.nodes["connector:cdc"].Rate; lag != 7 || rate != 5 {
		t.Errorf("got lag %d and rate %v, want 7 and 5", lag, rate)
	}
}

func TestStreamsApplications(t *testing.T) {
	f := withTopics("in", "out", "rates", "shop-sum-changelog", "shop-eu-sum-repartition", "plain-news-changelog")
	stopped := Group{Name: "shop", State: "Empty", kind: KindGroup, inputs: []string{"in"}}
	stopped.Remember(stable("shop", streamsinfo.Protocol, `{"topics":{"outputs":["out"],"globals":["rates"]}}`))
	f.Groups = []Group{stopped, stable("shop-eu", javaAssignor, "\x00", "out", "shop-eu-sum-repartition"), stable("plain", "range", "")}
	f.written = map[string][]string{"shop-eu": {"in", "shop-eu-sum-repartition"}}
	g := Build(f)
	cycle := []string{
		"topic:in > group:shop (reads)", "topic:rates > group:shop (reads)", "group:shop > topic:out (writes)",
		"topic:out > group:shop-eu (reads)", "group:shop-eu > topic:in (writes)",
	}
	expectEdges(t, g.View(Selection{Focus: "topic:in"}), cycle...)
	expectEdges(t, g.View(Selection{Internal: true}), append(cycle,
		"group:shop > topic:shop-sum-changelog (stores state)", "group:shop-eu > topic:shop-eu-sum-repartition (stores state)")...)
	if u := g.Uses("topic:shop-sum-changelog"); len(u.Downstream) != 1 || u.Downstream[0].Name != "shop-eu" {
		t.Errorf("got %+v downstream of the changelog, want shop-eu", u.Downstream)
	}
	if u := g.Uses("topic:plain-news-changelog"); len(u.Gaps) != 2 || u.Gaps[0].What != "producers" || u.Gaps[1].What != "Streams application shop-eu" {
		t.Errorf("got the gaps %v, want the active producer and the application with unknown outputs", u.Gaps)
	}
}

func TestHiddenAndPromotedTopicsAreOmitted(t *testing.T) {
	f := withTopics("open", "promoted")
	f.AllTopics = false
	f.connectors = []connector{running("sink", "sink", map[string]string{
		"topics": "open,secret", deadLetterProperty: "secret.dlq", "errors.tolerance": "all",
	})}
	f.Groups = []Group{stable("app", streamsinfo.Protocol, `{"topics":{"outputs":["secret"]}}`, "open", "secret")}
	f.mirrors = []mirrorinfo.Status{{Name: "dr", Lag: mirrorinfo.Lag{State: mirrorinfo.Unattended}, Problems: []string{"secret"}, Topics: []mirrorinfo.TopicStatus{
		{Topic: "open"},
		{Topic: "promoted", Lag: mirrorinfo.Lag{State: mirrorinfo.Promoted}},
		{Topic: "secret", Partitions: []mirrorinfo.PartitionStatus{{Reason: "secret"}}},
	}}}
	g := Build(f)
	v := g.View(Selection{})
	expectEdges(t, v, "mirror:dr > topic:open (writes)", "topic:open > connector:sink (reads)", "topic:open > group:app (reads)")
	if text, err := json.Marshal(v); err != nil || strings.Contains(string(text), "secret") {
		t.Errorf("the view names a hidden topic: %s (%v)", text, err)
	}
	if m := g.nodes["mirror:dr"]; m.Health != Failed || m.Lag.Records != -1 {
		t.Errorf("got %+v, want a failed mirror with unknown lag", m)
	}
}

func TestLargeGraph(t *testing.T) {
	f := withTopics("hub")
	for i := range 5000 {
		f.Topics[fmt.Sprint("t", i)] = Topic{Offline: i == 4999}
	}
	for i := range 1000 {
		f.Groups = append(f.Groups, stable(fmt.Sprint("g", i), "range", "", "hub", fmt.Sprint("t", i)))
	}
	g := Build(f)
	if v := g.View(Selection{}); len(v.Nodes) > nodesMax || v.Nodes[0].Name != "t4999" || len(v.Nodes)+v.Omitted+v.Unconnected != 6001 {
		t.Errorf("got %d nodes from %s on, %d omitted and %d unconnected", len(v.Nodes), v.Nodes[0].Name, v.Omitted, v.Unconnected)
	}
	if v := g.View(Selection{Focus: "topic:hub"}); v.Nodes[0].More != 1000-neighborsMax || len(g.Uses("topic:hub").Outputs) != 1000 {
		t.Errorf("got %+v, want the hub with all readers counted", v.Nodes[0])
	}
	if v := g.View(Selection{Search: "T4"}); v.Nodes[0].Name != "t4" || v.Omitted != 1111-matchesMax {
		t.Errorf("got %s first and %d omitted, want the exact match first", v.Nodes[0].Name, v.Omitted)
	}
}

func TestLongChainDoesNotHideProblems(t *testing.T) {
	f := withTopics()
	for i := range 200 {
		f.Topics[fmt.Sprint("t", i)] = Topic{Offline: i == 0 || i == 199}
		f.Groups = append(f.Groups, stable(fmt.Sprint("g", i), "range", "", fmt.Sprint("t", i), fmt.Sprint("t", max(i-1, 0))))
	}
	if v := Build(f).View(Selection{}); len(v.Nodes) != nodesMax || v.Nodes[0].Name != "t0" || v.Nodes[1].Name != "t199" {
		t.Errorf("got %d nodes, first %s and %s, want both ends of the chain", len(v.Nodes), v.Nodes[0].Name, v.Nodes[1].Name)
	}
}

func TestFailedServicesAreGaps(t *testing.T) {
	for _, want := range []string{"access denied", "timed out", "cannot reach", "unexpected response", "set the.url"} {
		t.Run(want, func(t *testing.T) {
			ctx, expire := context.WithCancel(t.Context())
			defer expire()
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				switch want {
				case "access denied":
					w.WriteHeader(http.StatusForbidden)
				case "timed out":
					expire()
					<-r.Context().Done()
				case "cannot reach":
					panic(http.ErrAbortHandler)
				}
			}))
			defer server.Close()
			s := Service{Setting: "the.url"}
			if want != "set the.url" {
				s.Endpoint = &jsonapi.Endpoint{URL: server.URL, HTTP: server.Client()}
			}
			f := withTopics("orders", "connect-configs", "_moldau-sql-default_commands")
			Sources{Clock: sysclock.New(), Connect: s, SQL: s, Deployed: f.Deployed()}.Complete(ctx, f)
			if gaps := Build(f).Uses("topic:orders").Gaps; strings.Count(fmt.Sprint(gaps), want) != 2 {
				t.Errorf("got %v, want a gap for each service", gaps)
			}
		})
	}
}
