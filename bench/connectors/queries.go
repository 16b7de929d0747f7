package connectors

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/bench/peer"
	"github.com/moldau/moldau/bench/proc"
	"github.com/moldau/moldau/internal/testkit/ports"
)

const (
	baseline = "the baseline"
	// queries is the number of queries on one topic, half of them filters and half counts.
	queries = 20
	// queryRate is the number of records per second.
	queryRate = 10
)

// trickle measures a node and a SQL server that run many queries on little input. Each run starts its own.
func trickle(_ context.Context, s *side) (runner, error) {
	binary := s.Binary
	if s.system == Peer {
		binary = s.Baseline
	}
	return func(ctx context.Context) (_ Result, err error) {
		dir := filepath.Join(s.Dir, s.name)
		defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
		node, err := peer.Moldau(binary, filepath.Join(dir, "node"), "--set", "group.initial.rebalance.delay.ms=0")
		if err != nil {
			return Result{}, err
		}
		defer node.Kill()
		server, err := startSQL(binary, node.Addr, filepath.Join(dir, "state"))
		if err != nil {
			return Result{}, err
		}
		defer server.Kill()
		err = createQueries(ctx, server)
		if err != nil {
			return Result{}, err
		}
		return s.feedQueries(ctx, node, server)
	}, nil
}

func startSQL(binary, brokers, state string) (*peer.Server, error) {
	addrs, err := ports.Reserve(2)
	if err != nil {
		return nil, err
	}
	return peer.Start(peer.Spec{Name: "the SQL server", HTTP: addrs[0], Command: []string{
		binary, "sql", "server", "-b", brokers, "--set", "listeners=http://" + addrs[0],
		"--set", "ksql.streams.state.dir=" + state, "--set", "moldau.sql.postgres.listener=none",
		"--set", "ksql.schema.registry.url=http://" + addrs[1], // no query uses the registry
	}})
}

func createQueries(ctx context.Context, server *peer.Server) error {
	err := server.Await(time.Minute, pollEvery, func() error {
		return server.ExecuteSQL(ctx, "CREATE STREAM orders (k STRING KEY, id BIGINT, amount DOUBLE) "+
			"WITH (KAFKA_TOPIC='orders', VALUE_FORMAT='JSON', PARTITIONS=1);")
	})
	for i := 0; i < queries && err == nil; i++ {
		query := "CREATE STREAM q%d AS SELECT * FROM orders WHERE id >= 0;"
		if i%2 == 0 {
			query = "CREATE TABLE q%d AS SELECT k, COUNT(*) AS n FROM orders GROUP BY k;"
		}
		err = server.ExecuteSQL(ctx, fmt.Sprintf(query, i))
	}
	return err
}

// feedQueries measures both processes while records arrive at queryRate. Each record has its own key, so each query
// must write one result for it.
func (s *side) feedQueries(ctx context.Context, node, server *peer.Server) (Result, error) {
	client, err := kgo.NewClient(kgo.SeedBrokers(node.Addr), kgo.DefaultProduceTopic("orders"), kgo.ProducerLinger(0))
	if err != nil {
		return Result{}, err
	}
	defer client.Close()
	write := func(id int) error {
		return client.ProduceSync(ctx, &kgo.Record{Key: fmt.Append(nil, id), Value: order{id: id}.json()}).FirstErr()
	}
	err = errors.Join(write(0), awaitResults(ctx, node, 1)) // all queries have started
	if err != nil {
		return Result{}, err
	}
	used := func() (time.Duration, error) {
		ofNode, nodeErr := proc.Real().WithoutCompilers(node.PID)
		ofServer, serverErr := proc.Real().WithoutCompilers(server.PID)
		return ofNode + ofServer, errors.Join(nodeErr, serverErr)
	}
	r, err := s.measure(func() (cpu, started time.Duration, err error) {
		before, err := used()
		began := time.Now()
		for id := 1; id <= s.records && err == nil; id++ {
			time.Sleep(time.Until(began.Add(time.Duration(id) * time.Second / queryRate))) // the load has a fixed rate
			err = write(id)
		}
		after, afterErr := used()
		return after - before, after - before, errors.Join(err, afterErr)
	})
	if err != nil {
		return r, err
	}
	return r, awaitResults(ctx, node, 1+s.records)
}

// awaitResults waits until each query has committed n results.
func awaitResults(ctx context.Context, node *peer.Server, n int) error {
	client, err := kgo.NewClient(kgo.SeedBrokers(node.Addr), kgo.ConsumeRegex(), kgo.ConsumeTopics(`^Q\d+$`),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	if err != nil {
		return err
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	results := map[[2]string]int{} // by topic and key
	for len(results) < queries*n && err == nil {
		fetches := client.PollFetches(ctx)
		err = fetches.Err()
		fetches.EachRecord(func(r *kgo.Record) {
			result := [2]string{r.Topic, string(r.Key)}
			results[result]++
			if results[result] > 1 {
				err = fmt.Errorf("%s has several results for the key %s", r.Topic, r.Key)
			}
		})
	}
	return err
}
