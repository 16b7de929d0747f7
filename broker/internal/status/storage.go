package status

import (
	"slices"
	"strings"

	"github.com/moldau/moldau/broker/observe"
	"github.com/moldau/moldau/broker/partition/cleaner"
	"github.com/moldau/moldau/broker/remote/tier"
	"github.com/moldau/moldau/broker/remote/tier/remote"
	"github.com/moldau/moldau/broker/storage/seglog/logdir"
	"github.com/moldau/moldau/clock"
)

// Dir is a configured log directory.
type Dir struct {
	Path string
	Open *logdir.Dir // nil if the directory could not be opened
}

// Dirs reports every log directory, including those that could not be opened.
func Dirs(s *observe.Snapshot, dirs []Dir) {
	for _, dir := range dirs {
		d := dir.Open
		if d == nil {
			s.Dirs = append(s.Dirs, observe.Dir{Path: dir.Path, Offline: true})
			continue
		}
		st := d.Stats()
		s.Dirs = append(s.Dirs, observe.Dir{
			Path: d.Path(), Offline: d.Err() != nil, Turns: st.Turns, Appends: st.Appends, AppendedBytes: st.AppendedBytes,
			DirectSyncs: st.DirectSyncs, JournalCommits: st.JournalCommits, JournalBytes: st.JournalBytes,
			BackgroundSyncs: st.BackgroundSyncs, PendingBytes: st.PendingBytes, OpenFiles: st.OpenFiles,
			SyncMillis: st.OldestSyncMs, Full: st.FullMs > 0, Tails: st.Tails, TailBytes: st.TailBytes,
		})
	}
}

// Cleaner adds the metrics of log compaction. c may be nil.
func Cleaner(s *observe.Cleaner, c *cleaner.Cleaner, clk clock.Clock) {
	if c == nil {
		return
	}
	x := c.Stats()
	*s = observe.Cleaner{
		Logs: x.Logs, BytesRead: x.BytesRead, BytesKept: x.BytesKept, Recopied: x.Recopied, MaxSeconds: x.MaxTook.Seconds(), MaxDirty: x.MaxDirty,
		KeysUsed: x.KeysUsed, DelaySeconds: float64(x.MaxOverdue) / 1000,
		Uncleanable: x.Uncleanable, UncleanableBytes: x.UncleanableBytes, IdleMillis: clk.Mono().Sub(x.LastRun).Milliseconds(), Dead: c.Ended(),
	}
}

// Tier adds the metrics of tiered storage. s must already have the partitions.
func Tier(s *observe.Snapshot, service *tier.Service) {
	stats, used := service.Stats()
	if !used {
		return
	}
	reader, client := service.Reader(), stats.Client
	t := &observe.Tier{
		Up: !stats.Down, CacheHits: reader.Hits.Load(), CacheMisses: reader.Misses.Load(), CacheBytes: reader.CachedBytes(), Damaged: reader.Damaged.Load(),
		UnconfirmedRemovals: stats.UnconfirmedRemovals,
	}
	count := func(operation string, c *remote.Counters) {
		t.Requests = append(t.Requests, observe.StoreRequests{Operation: operation, Requests: c.Requests.Load(), Errors: c.Errors.Load(), Bytes: c.Bytes.Load()})
	}
	count("get", &client.Gets)
	count("put", &client.Puts)
	count("list", &client.Lists)
	count("delete", &client.Deletes)
	for _, x := range stats.Topics {
		t.Topics = append(t.Topics, observe.TierTopic{
			Name: x.Name, RemoteBytes: x.RemoteBytes, BacklogBytes: x.BacklogBytes, BacklogSegments: x.BacklogSegments, LagSeconds: x.Lag.Seconds(),
			SetAsideObjects: x.SetAside,
		})
	}
	for _, p := range s.Partitions {
		if i, tiered := slices.BinarySearchFunc(t.Topics, p.Topic, func(x observe.TierTopic, name string) int { return strings.Compare(x.Name, name) }); tiered && p.Leader {
			t.Topics[i].LocalBytes += p.Bytes
		}
	}
	for _, d := range stats.Disks {
		t.Disks = append(t.Disks, observe.TierDisk{Path: d.Dir.Path(), SecondsLeft: d.TimeLeft.Seconds()})
	}
	s.Tier = t
}
