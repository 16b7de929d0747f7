package connect_test

import (
	"context"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/connect/distributed"
	"github.com/moldau/moldau/connect/internal/horizon"
	"github.com/moldau/moldau/connect/sdk"
)

// aheadSource returns one batch, with a new horizon.
type aheadSource struct {
	horizon *horizon.Horizon
	batch   []sdk.Record
}

func (s *aheadSource) Poll(ctx context.Context) ([]sdk.Record, error) {
	batch := s.batch
	if batch == nil {
		<-ctx.Done()
	}
	s.batch = nil
	s.horizon.Set(map[string]any{"latest": 2})
	return batch, nil
}

func (s *aheadSource) Horizon() *horizon.Horizon { return s.horizon }

func (s *aheadSource) Commit(context.Context, map[string]map[string]any) error { return nil }

func (s *aheadSource) Close() error { return nil }

// The worker writes an earlier offset, the horizon and the record in that order. The record goes to the
// offsets topic, so that one partition shows the order.
func TestHorizonPrecedesRecords(t *testing.T) {
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cluster.Close)
	ahead := &sdk.Connector{Name: "ahead", Kind: sdk.Source, OpenSource: func(_ context.Context, task *sdk.Task) (sdk.SourceTask, error) {
		return &aheadSource{horizon.New(task, "db", 0), []sdk.Record{
			{SourcePartition: map[string]any{"server": "db"}, SourceOffset: map[string]any{"gap": 1}},
			{Topic: "offsets", Value: sdk.Data{Value: "change"}},
		}}, nil
	}}
	o := startService(t, distributed.Service([]*sdk.Connector{ahead}), cluster.ListenAddrs()[0], "offset.storage.topic=offsets", "offset.storage.partitions=1")
	o.must("PUT", "/connectors/c/config", map[string]string{"connector.class": "ahead", "value.converter": "string"})
	client, err := kgo.NewClient(kgo.SeedBrokers(cluster.ListenAddrs()...), kgo.ConsumeTopics("offsets"))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	var got []string
	for !slices.Contains(got, "change") {
		client.PollFetches(t.Context()).EachRecord(func(r *kgo.Record) { got = append(got, string(r.Value)) })
	}
	got = slices.DeleteFunc(got, func(value string) bool { return value == "{}" }) // the journal's barriers
	if want := []string{`{"gap":1}`, `{"latest":2}`, "change"}; len(got) < 3 || !slices.Equal(got[:3], want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
