package streams_test

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/streams"
)

// TestPacksAndSegmentsFitTheirTopics checks that a small limit causes no rejection, which would repeat the work.
func TestPacksAndSegmentsFitTheirTopics(t *testing.T) {
	const n = 2000
	id := fmt.Sprint("fit-", time.Now().UnixNano())
	seeds, b := brokers(t, 1, id+"-in", id+"-other", id+"-out"), streams.New(id).LikeKafkaStreams()
	packed := streams.Map(streams.From(b, id+"-in", text{}, text{}), func(k, _ string) (string, string) { return "all", k + strings.Repeat(" ", 100) }).
		With(text{}, text{}).RepartitionPacked("r", 0)
	packed.To(id + "-out")
	streams.JoinStreams(packed, streams.From(b, id+"-other", text{}, text{}), "join", streams.Within(time.Hour).Segmented(),
		streams.Inner(func(l, r string) string { return l + r }))
	var log strings.Builder
	app, err := streams.NewApp(build(t, b), streams.Config{Brokers: seeds, Logger: slog.New(slog.NewTextHandler(&log, nil)), Client: []kgo.Opt{kgo.ProducerBatchMaxBytes(2048)}})
	if err != nil {
		t.Fatal(err)
	}
	send(t, seeds, id+"-in", 0, n)
	stop := start(t, app)
	read(t, seeds, n, id+"-out")
	stop()
	if strings.Contains(log.String(), "rejected the record") {
		t.Error(log.String())
	}
}
