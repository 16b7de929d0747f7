package mm2

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/client/mirroring/mirrorinfo"
	"github.com/moldau/moldau/mirror/internal/mm2/link"
	"github.com/moldau/moldau/mirror/internal/mm2/state"
)

// samplesMax limits the samples of one partition. A longer history is thinned.
const samplesMax = 32

// sample is an end offset of the source, and the time at which it was first seen.
type sample struct {
	end int64
	at  clock.Mono
}

// lag describes how far the copy of a partition is behind. Values are immutable.
type lag struct {
	newest  sample
	waiting []sample // the samples that the copy had not reached, oldest first
}

// with returns the lag after a new sample, given the committed position.
func (l lag) with(s sample, position int64) lag {
	waiting := slices.DeleteFunc(slices.Clone(l.waiting), func(old sample) bool { return old.end <= position || old.end > s.end })
	if s.end > position && (len(waiting) == 0 || waiting[len(waiting)-1].end < s.end) {
		waiting = append(waiting, s)
	}
	if len(waiting) > samplesMax { // each pair keeps the earlier time, so the lag is never understated
		for i := 0; 2*i < len(waiting); i++ {
			waiting[i] = sample{waiting[min(2*i+1, len(waiting)-1)].end, waiting[2*i].at}
		}
		waiting = waiting[:(len(waiting)+1)/2]
	}
	return lag{s, waiting}
}

// since returns the time at which the source first had a record that is not copied yet.
func (l lag) since(position int64) (clock.Mono, bool) {
	if i := slices.IndexFunc(l.waiting, func(s sample) bool { return s.end > position }); i >= 0 {
		return l.waiting[i].at, true
	}
	return 0, false
}

// measure samples the end offsets of the source. It needs no connection to the target, so an edge
// site sees its lag grow while the link is down.
func (f *flow) measure(ctx context.Context) error {
	partitions := f.board.partitions()
	if partitions == nil {
		return errNotReady
	}
	ends, err := f.source.control.Offsets(ctx, partitions, state.Latest, true)
	now, lags := f.host.Clock.Mono(), make(map[state.Partition]lag, len(partitions))
	f.board.mu.Lock()
	previous := f.board.lags
	f.board.mu.Unlock()
	for _, p := range partitions {
		if end, ok := ends[p]; ok {
			at, _, _ := f.journal.progress(p)
			lags[p] = previous[p].with(sample{end, now}, at.Next)
		} else if old, ok := previous[p]; ok {
			lags[p] = old
		}
	}
	f.board.mu.Lock()
	defer f.board.mu.Unlock()
	f.board.lags = lags
	return err
}

// standby reports whether another instance runs the flow.
func (f *flow) standby() bool {
	f.board.mu.Lock()
	defer f.board.mu.Unlock()
	return !f.elected.Load() && f.board.failures[electionJob] == ""
}

// status returns the state of the flow, with the names of the remote topics.
func (f *flow) status() mirrorinfo.Report {
	now, b := f.host.Clock.Mono(), f.board
	r := mirrorinfo.Report{Name: f.Name(), Source: strings.Join(f.all.Cluster(f.Source).Brokers, ","), URL: f.host.URL, TimeMs: f.host.Clock.Wall(), Topics: []mirrorinfo.TopicReport{}}
	b.mu.Lock()
	all, lags, problems, failures := b.all, b.lags, maps.Clone(b.problems), maps.Clone(b.failures)
	b.mu.Unlock()
	r.Problems = append(slices.Compact(slices.Sorted(maps.Values(failures))), f.reverts.Recent(now)...)
	if configs := f.configs.Load(); configs != nil {
		r.Configs = *configs
	}
	common := problem{state: mirrorinfo.Following}
	if cmp.Or(failures[electionJob], failures[copyJob], failures[sourceJob]) != "" {
		common.state = mirrorinfo.Retrying // Problems has the reason
	}
	for _, p := range all {
		if p.Index == 0 {
			r.Topics = append(r.Topics, mirrorinfo.TopicReport{Topic: f.remote(p.Topic)})
		}
		current := cmp.Or(problems[p], common)
		one := mirrorinfo.PartitionStatus{Partition: p.Index, Lag: mirrorinfo.Lag{State: current.state}, SourceEnd: -1, TargetEnd: -1, Reason: current.reason}
		at, placed, _ := f.journal.progress(p)
		if l, ok := lags[p]; ok && placed {
			one.SourceEnd, one.Records = l.newest.end, max(l.newest.end-at.Next, 0)
			if since, behind := l.since(at.Next); behind {
				one.Ms = now.Sub(since).Milliseconds()
			} else if age := now.Sub(l.newest.at); age > 2*f.Status { // the source is unreachable
				one.Ms = age.Milliseconds()
			}
		} else if one.State == mirrorinfo.Following { // following requires a committed position and a measured lag
			one.State = mirrorinfo.Paused
		}
		t := &r.Topics[len(r.Topics)-1]
		t.Count, t.Partitions = t.Count+1, append(t.Partitions, one)
	}
	return r
}

// publish writes the status to the target, where the command line and the console read it.
func (f *flow) publish(ctx context.Context) error {
	if r := f.status(); len(r.Topics) == 0 && len(r.Problems) == 0 && f.board.partitions() == nil {
		return errNotReady
	}
	return f.writeReport(ctx, false)
}

func (f *flow) writeReport(ctx context.Context, exited bool) error {
	r := f.status()
	r.Exited = exited
	value, err := json.Marshal(r)
	if err != nil {
		return err
	}
	record := &kgo.Record{Key: []byte(mirrorinfo.ReportPrefix + f.Name() + "/leader"), Value: value}
	return f.target.control.Append(ctx, link.Compacted(mirrorinfo.Topic, 1, f.OffsetsReplicas), []*kgo.Record{record})
}
