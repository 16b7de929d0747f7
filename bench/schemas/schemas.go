// Package schemas measures a Schema Registry with many schemas: its startup time, its memory usage,
// and the latency of lookups by ID from many concurrent clients at a fixed rate.
package schemas

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/bench/peer"
	"github.com/moldau/moldau/bench/proc"
	"github.com/moldau/moldau/internal/testkit/ports"
)

// Config configures a measurement.
type Config struct {
	Binary      string
	Data        string // an empty directory for the node
	Schemas     int
	Connections int
	PerSecond   int // total over all connections
	Warm, Time  time.Duration
}

// Result is a line of the JSON file.
type Result struct {
	Part         string  `json:"part"` // "registry"
	Schemas      int     `json:"schemas"`
	ReadyMs      float64 `json:"ready_ms"`       // from exec to the first schema
	Beyond       float64 `json:"bytes_a_schema"` // RSS per schema after the reads, minus the schema text and an empty registry
	Connections  int     `json:"connections"`
	PerSecond    int     `json:"reads_per_s"`
	P50Ms        float64 `json:"p50_ms"`
	P99Ms        float64 `json:"p99_ms"`
	MaxMs        float64 `json:"max_ms"`
	CPUMicros    float64 `json:"cpu_us_a_read"`
	DriverMicros float64 `json:"driver_cpu_us_a_read"`
	OthersShare  float64 `json:"others_share"`
}

const (
	topic        = "_schemas"
	readyTimeout = time.Minute
	pollEvery    = 2 * time.Millisecond
)

// Run starts a node and then two registries in sequence. The first registry finds no schemas and
// the second finds all of them.
func Run(ctx context.Context, cfg Config) (r Result, err error) {
	node, err := peer.Moldau(cfg.Binary, cfg.Data)
	if err != nil {
		return r, err
	}
	defer node.Kill()
	empty, err := start(cfg.Binary, node, 0)
	if err != nil {
		return r, err
	}
	without, err := proc.Real().Memory(empty.PID)
	empty.Kill()
	if err != nil {
		return r, err
	}
	text, err := write(ctx, node.Addr, cfg.Schemas)
	if err != nil {
		return r, err
	}
	registry, err := start(cfg.Binary, node, cfg.Schemas)
	if err != nil {
		return r, err
	}
	defer registry.Kill()
	r = Result{Part: "registry", Schemas: cfg.Schemas, ReadyMs: ms(time.Since(registry.Exec)), Connections: cfg.Connections, PerSecond: cfg.PerSecond}
	if _, err := read(ctx, registry.Addr, cfg, cfg.Warm); err != nil {
		return r, err
	}
	before, err := proc.Real().Read(time.Now, os.Getpid(), registry.PID)
	if err != nil {
		return r, err
	}
	times, err := read(ctx, registry.Addr, cfg, cfg.Time)
	if err != nil {
		return r, err
	}
	after, err := proc.Real().Read(time.Now, os.Getpid(), registry.PID)
	if err != nil {
		return r, err
	}
	with, err := proc.Real().Memory(registry.PID)
	used := after.Since(before)
	r.Beyond = float64(with.RSS-without.RSS-text) / float64(cfg.Schemas)
	r.P50Ms, r.P99Ms, r.MaxMs = ms(times.Quantile(0.5)), ms(times.Quantile(0.99)), ms(times.Quantile(1))
	r.CPUMicros, r.OthersShare = float64(used.Server.Microseconds())/float64(times.Count()), used.OthersShare
	r.DriverMicros = float64(used.Driver.Microseconds()) / float64(times.Count())
	return r, err
}

func ms(d time.Duration) float64 { return float64(d) / float64(time.Millisecond) }

// start starts a registry and waits until it returns the schema with the given ID or reports that
// it does not exist.
func start(binary string, node *peer.Server, id int) (*peer.Server, error) {
	addrs, err := ports.Reserve(1)
	if err != nil {
		return nil, err
	}
	// The node may still be starting. The registry waits for it.
	s, err := peer.Start(peer.Spec{Name: "registry", Addr: addrs[0], Command: []string{binary, "registry", "-b", node.Addr, "--listen", addrs[0]}})
	if err != nil {
		return nil, err
	}
	client := http.Client{Timeout: readyTimeout, Transport: &http.Transport{DisableKeepAlives: true}}
	err = s.Await(readyTimeout, pollEvery, func() error {
		resp, err := client.Get(fmt.Sprintf("http://%s/schemas/ids/%d", s.Addr, id))
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		if resp.StatusCode != http.StatusOK && (id > 0 || resp.StatusCode != http.StatusNotFound) {
			return fmt.Errorf("schema %d: status %d", id, resp.StatusCode)
		}
		return nil
	})
	if err != nil {
		s.Kill()
		return nil, err
	}
	return s, nil
}

// write writes schemas to the topic as a registry would, and returns the total size of their text.
func write(ctx context.Context, broker string, schemas int) (text int64, err error) {
	client, err := kgo.NewClient(kgo.SeedBrokers(broker), kgo.DefaultProduceTopic(topic), kgo.ProducerLinger(5*time.Millisecond))
	if err != nil {
		return 0, err
	}
	defer client.Close()
	var failed error
	first := func(_ *kgo.Record, err error) { // callbacks run sequentially
		if failed == nil {
			failed = err
		}
	}
	for id := 1; id <= schemas; id++ {
		subject := fmt.Sprintf("subject-%d-value", id)
		avro := fmt.Sprintf(`{"type":"record","name":"Order%d","namespace":"shop","fields":[{"name":"id","type":"long"},{"name":"customer","type":"string"},`+
			`{"name":"items","type":{"type":"array","items":"string"}},{"name":"total","type":"double","default":0.0}]}`, id)
		text += int64(len(avro))
		value, err := json.Marshal(map[string]any{"subject": subject, "version": 1, "id": id, "schema": avro, "deleted": false})
		if err != nil {
			return 0, err
		}
		key := fmt.Sprintf(`{"keytype":"SCHEMA","subject":"%s","version":1,"magic":1}`, subject)
		client.Produce(ctx, &kgo.Record{Key: []byte(key), Value: value}, first)
	}
	if err := client.Flush(ctx); err != nil {
		return 0, err
	}
	return text, failed
}

// anyID returns a random schema ID.
func anyID(schemas int) int { return 1 + rand.IntN(schemas) }
