package services

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/java/properties"
	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/registry"
	"github.com/moldau/moldau/sim/internal/draws"
	"github.com/moldau/moldau/sim/internal/harness"
	"github.com/moldau/moldau/sim/internal/hosted"
	"github.com/moldau/moldau/sim/internal/world"
)

// Registries runs two Schema Registry instances with a cluster. A client registers and deletes
// schemas while the brokers compact the schemas topic.
func Registries() harness.Scenario {
	return harness.Scenario{
		Name: "registries", Libraries: true,
		About: "two Schema Registry instances and the brokers are killed, lose power and are paused: an ID never refers to two schemas, and no acknowledged schema or deletion is lost",
		Plan: func(d *harness.Draw) harness.Plan {
			nodes := draws.ThreeNodes.NodeConfigs(d.Rand)
			draws.Cleaning(d.Rand, nodes)
			return servicePlan(d, nodes, draws.ClusterSettings, disruptRegistries)
		},
	}
}

const registryPort = 8081

// disruptRegistries runs a client that registers schemas, and injects faults into the registries.
func disruptRegistries(s *harness.Stage) {
	seeds := harness.Seeds(s)
	var hosts []*world.Host
	var urls []string
	commits := newRequestTrap(kmsg.EndTxn)
	for _, name := range []string{"r1", "r2"} {
		hosts = append(hosts, commits.addHost(s.World, name, func(ctx context.Context, on world.Seams) error { return runRegistry(ctx, on, seeds) }))
		urls = append(urls, fmt.Sprintf("http://%s:%d", name, registryPort))
	}
	user := &registrar{urls: urls, seed: s.Rand.Uint64(), texts: map[int32]string{}}
	user.deleter = &deleter{registrar: user}
	desk := s.World.AddHost("u1", user.run)
	harness.StartHosts(append(hosts, desk)...)
	for s.Next(s.Between(4*time.Second, 12*time.Second)) {
		if s.Rand.IntN(2) == 0 {
			commits.pauseNext(s, s.Between(7*time.Second, 12*time.Second)) // until the other instance has fenced it
		} else {
			disruptHost(s, draws.OneOf(s.Rand, hosts...))
		}
	}
	harness.StopHosts(s, 2*time.Minute, append([]*world.Host{desk}, hosts...)...)
	s.World.Trace("u1", fmt.Sprintf("%d schemas acknowledged, %d read at the end; %d changes to subjects that are deleted", len(user.texts), user.found, user.deleter.changes))
	s.Leave(history.Leftover{What: "ids that named two schemas", Count: user.twice})
	s.Leave(history.Leftover{What: "schemas that were acknowledged and are lost", Count: user.lost})
	s.Leave(history.Leftover{What: "subjects that do not reflect their last acknowledged change", Count: user.deleter.wrong})
	s.Leave(history.Leftover{What: "final reads of a registry that did not finish", Count: user.unfinished})
}

func runRegistry(ctx context.Context, on world.Seams, seeds []string) error {
	return hosted.RunService(ctx, on, registry.Service(), slog.DiscardHandler, []properties.Property{
		{Name: "bootstrap.servers", Value: strings.Join(seeds, ",")}, {Name: "listeners", Value: fmt.Sprintf("http://:%d", registryPort)},
		{Name: "kafkagroup.session.timeout.ms", Value: "6000"}, {Name: "kafkagroup.heartbeat.interval.ms", Value: "1000"},
		{Name: "schema.compatibility.level", Value: "none"}, {Name: "kafkastore.init.timeout.ms", Value: "600000"},
	})
}

// registrar registers schemas with all registries concurrently and records the responses. Two
// writing registries conflict only if they write at the same time.
type registrar struct {
	urls    []string
	seed    uint64
	dial    *http.Transport
	deleter *deleter

	mu                 sync.Mutex
	texts              map[int32]string // schema by ID
	twice, lost, found int64
	unfinished         int64 // final reads without a response
}

// Client timeouts. A client with the short timeout never sees the response that a registry sends
// after a pause or a transaction timeout. A client with the long timeout does.
const (
	shortTimeout = 3 * time.Second
	longTimeout  = 45 * time.Second
)

func (r *registrar) run(ctx context.Context, on world.Seams) error {
	r.dial = &http.Transport{DialContext: on.Net.Dial}
	defer r.dial.CloseIdleConnections()
	var all sync.WaitGroup
	for i, url := range r.urls {
		for j, timeout := range []time.Duration{shortTimeout, longTimeout} {
			all.Go(func() { r.register(ctx, on, url, timeout, rand.New(rand.NewPCG(r.seed, uint64(2*i+j)))) })
		}
	}
	all.Go(func() { r.deleter.run(ctx, on, rand.New(rand.NewPCG(r.seed, uint64(2*len(r.urls))))) })
	all.Wait()
	r.last(on)
	r.deleter.last(on)
	return nil
}

func (r *registrar) register(ctx context.Context, on world.Seams, url string, timeout time.Duration, draw *rand.Rand) {
	for ctx.Err() == nil {
		text := fmt.Sprintf(`{"type":"record","name":"R%d","fields":[]}`, draw.IntN(2000))
		subjects := draws.OneOf(draw, 4, 1000) // in its own subject, a schema can conflict only by its ID
		var response struct{ ID int32 }
		if status, err := r.request(ctx, timeout, http.MethodPost, fmt.Sprintf("%s/subjects/s%d/versions", url, draw.IntN(subjects)), text, &response); err == nil && status == http.StatusOK {
			r.learn(on, response.ID, text)
		}
		r.mu.Lock()
		known := int32(len(r.texts))
		r.mu.Unlock()
		r.read(ctx, on, url, 1+draw.Int32N(known+1))
		on.Clock.Sleep(20*time.Millisecond, ctx.Done())
	}
}

// learn compares the schema of an ID with the schema that the ID had before.
func (r *registrar) learn(on world.Seams, id int32, text string) {
	r.mu.Lock()
	old := r.texts[id]
	r.texts[id] = text
	if old != "" && old != text {
		r.twice++
	}
	r.mu.Unlock()
	if old != "" && old != text {
		on.Trace(fmt.Sprintf("id %d named %s, and now %s", id, old, text))
	}
}

// read looks up an ID in a registry and returns the HTTP status.
func (r *registrar) read(ctx context.Context, on world.Seams, url string, id int32) (status int) {
	var response struct{ Schema string }
	status, err := r.request(ctx, shortTimeout, http.MethodGet, fmt.Sprintf("%s/schemas/ids/%d", url, id), "", &response)
	if err == nil && status == http.StatusOK {
		r.learn(on, id, response.Schema)
	}
	return status
}

// last looks up every acknowledged ID, and retries for as long as a registry may need to catch up.
func (r *registrar) last(on world.Seams) {
	for id := int32(1); len(r.texts) > 0 && id < 2000; id++ {
		if r.texts[id] == "" {
			continue
		}
		status := 0
		for tries := 0; tries < 50 && status != http.StatusOK; tries++ {
			if status = r.read(on.Life, on, r.urls[tries%2], id); status != http.StatusOK {
				on.Clock.Sleep(500*time.Millisecond, on.Life.Done())
			}
		}
		switch status {
		case http.StatusOK:
			r.found++
		case http.StatusNotFound:
			on.Trace(fmt.Sprintf("id %d is lost", id))
			r.lost++
		default: // no registry responds
			r.unfinished++
			return
		}
	}
}

func (r *registrar) request(ctx context.Context, timeout time.Duration, method, url, text string, response any) (int, error) {
	var body []byte
	if text != "" {
		body, _ = json.Marshal(map[string]string{"schema": text}) // a map of strings has a JSON form
	}
	resp, body, err := exchange(ctx, &http.Client{Transport: r.dial, Timeout: timeout}, method, url, "application/json", body)
	if resp == nil {
		return 0, err
	}
	return resp.StatusCode, cmp.Or(err, json.Unmarshal(body, response))
}
