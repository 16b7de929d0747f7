package api

import (
	"slices"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/moldau/moldau/console/records"
	"github.com/moldau/moldau/console/watch"
)

const (
	probesMax     = 20     // per request
	probesKeptMax = 50_000 // per console
)

// withGaps reports for each topic whether some of its offsets may hold no committed record, because
// of compaction or transactions. The record count of such a topic is an upper bound. The result is
// also true for a topic that the caller may not inspect.
func (r *request) withGaps(configs kadm.ResourceConfigs, names ...string) map[string]bool {
	gaps, p := map[string]bool{}, r.cluster.Watch.Picture()
	var others kadm.TopicsSet
	for _, name := range names {
		c, err := configs.On(name, nil)
		t := p.Topics[name]
		if err != nil || c.Err != nil || t == nil || slices.ContainsFunc(c.Configs, isCompaction) {
			gaps[name] = true
			continue
		}
		for _, part := range t.Partitions {
			if part.End > part.Start && part.Leader >= 0 {
				others.Add(name, part.Number)
			}
		}
	}
	if len(others) == 0 {
		return gaps // an empty set would mean all topics
	}
	described, err := r.reader.DescribeProducers(r.Context(), others)
	described.EachPartition(func(part kadm.DescribedProducersPartition) {
		gaps[part.Topic] = gaps[part.Topic] || part.Err != nil || slices.ContainsFunc(part.ActiveProducers.Sorted(), isTransactional)
	})
	left := probesMax
	for _, name := range names {
		if others[name] != nil {
			gaps[name] = gaps[name] || err != nil || r.probeGap(p.Topics[name], &left)
		}
	}
	return gaps
}

// mayHaveGaps is like withGaps for one topic.
func (r *request) mayHaveGaps(topic string) bool {
	r, cancel := r.optional()
	defer cancel()
	configs, _ := r.reader.DescribeTopicConfigs(r.Context(), topic) // withGaps handles a missing configuration
	return r.withGaps(configs, topic)[topic]
}

func isCompaction(c kadm.Config) bool {
	return c.Key == "cleanup.policy" && strings.Contains(c.MaybeValue(), "compact")
}

// isTransactional reports whether a producer uses transactions. A producer has a coordinator epoch
// after its first transaction marker.
func isTransactional(p kadm.DescribedProducer) bool {
	return p.CoordinatorEpoch >= 0 || p.CurrentTxnStartOffset >= 0
}

// probes caches the results of probeGap for an hour.
type probes struct {
	mu      sync.Mutex
	results map[kadm.TopicID]probe
}

type probe struct {
	gap bool
	at  int64
}

// probeGap reports whether the first or last offset of a partition holds no committed record. That
// reveals earlier compaction, and transactions whose producers the brokers have already forgotten.
// Each call that reads from the topic uses up one of the probes that are left. Without a result, it
// returns true.
func (r *request) probeGap(t *watch.Topic, left *int) bool {
	cache, now := &r.api.probes, r.api.Clock.Wall()
	cache.mu.Lock()
	known, ok := cache.results[t.ID]
	cache.mu.Unlock()
	if ok && now-known.at < hourMs {
		return known.gap
	}
	if *left--; *left < 0 {
		return !ok || known.gap
	}
	part := t.Partitions[slices.IndexFunc(t.Partitions, func(p watch.Partition) bool { return p.End > p.Start && p.Leader >= 0 })]
	reader := records.Reader{Client: r.client, Topic: t.Name, Committed: true}
	known = probe{at: now}
	for _, want := range []int64{part.Start, part.End - 1} {
		rec, offset, err := reader.First(r.Context(), part.Leader, t.ID, part.Number, want)
		if err != nil {
			return true
		}
		known.gap = known.gap || rec == nil || offset != want
	}
	cache.mu.Lock()
	defer cache.mu.Unlock()
	if cache.results == nil || len(cache.results) >= probesKeptMax {
		cache.results = map[kadm.TopicID]probe{}
	}
	cache.results[t.ID] = known
	return known.gap
}
