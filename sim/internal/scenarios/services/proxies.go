package services

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/moldau/moldau/internal/base/timeout"
	"github.com/moldau/moldau/internal/java/properties"
	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/rest"
	"github.com/moldau/moldau/sim/internal/draws"
	"github.com/moldau/moldau/sim/internal/harness"
	"github.com/moldau/moldau/sim/internal/hosted"
	"github.com/moldau/moldau/sim/internal/world"
)

// Proxies runs two REST Proxies with a cluster. Clients produce through both, and then read the topic back.
func Proxies() harness.Scenario {
	return harness.Scenario{
		Name: "proxies", Libraries: true,
		About: "two REST Proxies and the brokers are killed, lose power and are paused: each acknowledged record is at its offset, and no record is written twice",
		Plan: func(d *harness.Draw) harness.Plan {
			return servicePlan(d, draws.ThreeNodes.NodeConfigs(d.Rand), draws.ClusterSettings, disruptProxies)
		},
	}
}

func disruptProxies(s *harness.Stage) {
	seeds := harness.Seeds(s)
	user := &proxyUser{urls: []string{"http://p1:8082", "http://p2:8082"}, acknowledged: map[int64]int64{}}
	hosts := []*world.Host{s.World.AddHost("u1", user.run)}
	for _, name := range []string{"p1", "p2"} {
		hosts = append(hosts, s.World.AddHost(name, func(ctx context.Context, on world.Seams) error { return runProxy(ctx, on, seeds, user.urls) }))
	}
	harness.StartHosts(hosts...)
	for s.Next(s.Between(4*time.Second, 12*time.Second)) {
		disruptHost(s, draws.OneOf(s.Rand, hosts[1:]...))
	}
	harness.StopHosts(s, 5*time.Minute, hosts...)
	s.World.Trace("u1", fmt.Sprintf("%d records acknowledged, %d read at the end", len(user.acknowledged), user.read))
	s.Leave(history.Leftover{What: "records that a proxy acknowledged and that are not at their offsets", Count: user.lost})
	s.Leave(history.Leftover{What: "records that a proxy wrote twice", Count: user.twice})
	s.Leave(history.Leftover{What: "final reads through a proxy that did not finish", Count: user.unfinished})
}

// runProxy runs a proxy. Its delivery timeout is short, so that it abandons batches whose outcome is unknown.
func runProxy(ctx context.Context, on world.Seams, seeds, urls []string) error {
	return hosted.RunService(ctx, on, rest.Service(), slog.DiscardHandler, []properties.Property{
		{Name: "bootstrap.servers", Value: strings.Join(seeds, ",")}, {Name: "listeners", Value: "http://:8082"},
		{Name: "moldau.rest.peers", Value: strings.Join(urls, ",")}, {Name: "producer.delivery.timeout.ms", Value: "2000"},
	})
}

// proxyUser sends each value once to a topic with one partition.
type proxyUser struct {
	urls   []string
	client *http.Client
	next   atomic.Int64

	mu           sync.Mutex
	acknowledged map[int64]int64 // offset by value

	read, lost, twice, unfinished int64
}

func (u *proxyUser) run(ctx context.Context, on world.Seams) error {
	u.client = &http.Client{Transport: &http.Transport{DialContext: on.Net.Dial}, Timeout: 15 * time.Second}
	defer u.client.CloseIdleConnections()
	for proxy := 0; !u.createTopic(ctx, proxy); proxy++ {
		if !on.Clock.Sleep(200*time.Millisecond, ctx.Done()) {
			return nil
		}
	}
	var writers sync.WaitGroup
	for proxy := range 2 * len(u.urls) {
		writers.Go(func() {
			for on.Clock.Sleep(50*time.Millisecond, ctx.Done()) {
				u.produce(ctx, proxy)
			}
		})
	}
	writers.Wait()
	ctx, cancel := timeout.Context(on.Life, on.Clock, time.Minute)
	defer cancel()
	for attempt := 0; !u.verify(ctx, attempt); attempt++ {
		if !on.Clock.Sleep(time.Second, ctx.Done()) {
			u.unfinished++
			break
		}
		on.Trace("cannot read the topic yet")
	}
	return nil
}

func (u *proxyUser) createTopic(ctx context.Context, proxy int) bool {
	const topic = `{"topic_name":"proxied","partitions_count":1,"replication_factor":3,"configs":[{"name":"min.insync.replicas","value":"2"},` +
		`{"name":"retention.ms","value":"-1"},{"name":"retention.bytes","value":"-1"}]}`
	var clusters struct {
		Data []struct {
			ID string `json:"cluster_id"`
		}
	}
	return u.call(ctx, proxy, "GET /topics/proxied/partitions", "", nil) ||
		u.call(ctx, proxy, "GET /v3/clusters", "", &clusters) && u.call(ctx, proxy, "POST /v3/clusters/"+clusters.Data[0].ID+"/topics", topic, nil)
}

func (u *proxyUser) produce(ctx context.Context, proxy int) {
	value := u.next.Add(1)
	var response struct{ Offsets [1]struct{ Offset *int64 } }
	if u.call(ctx, proxy, "POST /topics/proxied", fmt.Sprintf(`{"records":[{"value":%d}]}`, value), &response) && response.Offsets[0].Offset != nil {
		u.mu.Lock()
		defer u.mu.Unlock()
		u.acknowledged[value] = *response.Offsets[0].Offset
	}
}

// verify reads the topic, and reports whether it reached the end. Some attempts poll through the other proxy.
func (u *proxyUser) verify(ctx context.Context, attempt int) bool {
	instance := fmt.Sprint("/consumers/verify/instances/", attempt)
	var offsets struct {
		End int64 `json:"end_offset"`
	}
	ready := u.call(ctx, attempt, "GET /topics/proxied/partitions/0/offsets", "", &offsets) &&
		u.call(ctx, attempt, "POST /consumers/verify", fmt.Sprintf(`{"name":%d,"format":"json","auto.commit.enable":false}`, attempt), nil) &&
		u.call(ctx, attempt, "POST "+instance+"/assignments", `{"partitions":[{"topic":"proxied","partition":0}]}`, nil) &&
		u.call(ctx, attempt, "POST "+instance+"/positions/beginning", "", nil)
	found := map[int64]int64{}
	for u.read = 0; ready && u.read < offsets.End; {
		var polled []struct{ Value, Offset int64 }
		ready = u.call(ctx, 1+attempt/2, "GET "+instance+"/records", "", &polled)
		for _, r := range polled {
			ready = ready && r.Offset == u.read // a response was lost otherwise
			found[r.Value] = r.Offset
			u.read++
		}
	}
	if !ready {
		return false
	}
	u.twice = u.read - int64(len(found))
	for value, want := range u.acknowledged { //det:ok a count
		if got, ok := found[value]; !ok || got != want {
			u.lost++
		}
	}
	return true
}

// call sends a request such as "GET /topics", and reports whether it succeeded.
func (u *proxyUser) call(ctx context.Context, proxy int, request, body string, response any) bool {
	method, uri, _ := strings.Cut(request, " ")
	resp, text, err := exchange(ctx, u.client, method, u.urls[proxy%len(u.urls)]+uri, "application/vnd.kafka.json.v2+json", []byte(body))
	return err == nil && resp.StatusCode < http.StatusMultipleChoices && (response == nil || json.Unmarshal(text, response) == nil)
}
