package services

import (
	"bytes"
	"context"
	"io"
	"math/rand/v2"
	"net/http"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/base/timeout"
	"github.com/moldau/moldau/sim/internal/draws"
	"github.com/moldau/moldau/sim/internal/harness"
	"github.com/moldau/moldau/sim/internal/hosted"
	"github.com/moldau/moldau/sim/internal/world"
)

// servicePlan plans a cluster with all faults and one producer, for a script that runs a service.
func servicePlan(d *harness.Draw, nodes []world.NodeConfig, resettle func(*rand.Rand) world.Settings, script func(*harness.Stage)) harness.Plan {
	return harness.Plan{
		Nodes: nodes, Topics: draws.ReplicatedTopics(d.Rand, 1, 3, 2), Net: draws.LAN(d.Rand), Faults: d.Swarm(draws.ClusterFaults...), Resettle: resettle,
		Clients: draws.Clients(d.Rand, draws.Writer), Script: script,
	}
}

// disruptHost pauses a service's host, or crashes and restarts it.
func disruptHost(s *harness.Stage, victim *world.Host) {
	if s.Rand.IntN(3) == 0 {
		victim.Pause()
		s.World.Sleep(s.Between(time.Second, 15*time.Second), s.Stop)
		victim.Resume()
		return
	}
	if s.Rand.IntN(2) == 0 {
		victim.Kill()
	} else {
		victim.PowerLoss()
	}
	s.World.Sleep(s.Between(0, 3*time.Second), nil)
	harness.StartHosts(victim)
}

// exchange sends an HTTP request, and returns the response with its body.
func exchange(ctx context.Context, client *http.Client, method, url, contentType string, body []byte) (*http.Response, []byte, error) {
	req, err := http.NewRequestWithContext(ctx, method, url, bytes.NewReader(body))
	if err != nil {
		panic(err)
	}
	if contentType != "" {
		req.Header.Set("Content-Type", contentType)
	}
	resp, err := client.Do(req)
	if err != nil {
		return nil, nil, err
	}
	defer resp.Body.Close()
	body, err = io.ReadAll(resp.Body)
	return resp, body, err
}

// readTopic passes the committed records of a topic to take, until take returns false for the last record
// of a poll, or no record arrives within idle.
func readTopic(on world.Seams, seeds []string, topic string, idle time.Duration, take func(*kgo.Record) (more bool)) {
	client := hosted.Client(on, seeds, kgo.ConsumeTopics(topic), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	defer client.Close()
	for more := true; more; {
		wait, cancel := timeout.Context(on.Life, on.Clock, idle)
		fetches := client.PollFetches(wait)
		more = wait.Err() == nil
		cancel()
		fetches.EachRecord(func(r *kgo.Record) { more = take(r) })
	}
}
