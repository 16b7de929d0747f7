package engine

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/client/mirroring/mirrorinfo"
	"github.com/moldau/moldau/internal/protocol/mirrorapi"
)

const (
	// reportInterval is how often a report is written if it changes, and heartbeatInterval if it does not.
	reportInterval, heartbeatInterval = time.Second, 10 * time.Second
	// lastReportTimeout limits the report of an instance that stops.
	lastReportTimeout = 2 * time.Second
	// reportRetention is how long the report of a former instance is kept while another instance runs.
	reportRetention = 5 * time.Minute
)

// status returns the instance's report without its time, or nil if the instance knows nothing yet.
func (e *Engine) status() *mirrorinfo.Report {
	now := e.host.Clock.Mono()
	e.mu.Lock()
	v, problems, uncopied := e.view, slices.Clone(e.problems), e.uncopied
	e.mu.Unlock()
	if v == nil {
		return nil
	}
	r := &mirrorinfo.Report{Name: e.settings.Name, Source: strings.Join(e.source.Brokers, ","), URL: e.host.URL, Groups: e.settings.GroupPatterns}
	for _, t := range v.topics {
		topic := mirrorinfo.TopicReport{Topic: t.Name, Generation: t.Source().Generation, Count: int32(len(t.Partitions))}
		for _, ref := range t.Partitions {
			if !v.share.has(ref) {
				continue
			}
			s, warning, copied := e.copier.Status(t.Name, ref.Partition, now)
			if !copied {
				s = mirrorinfo.UnknownPartition(ref.Partition, mirrorinfo.Paused, "the topic is "+string(t.State()))
				if t.State() == mirrorapi.Promoted {
					s.State, s.Reason = mirrorinfo.Promoted, ""
				}
			}
			if topic.Partitions = append(topic.Partitions, s); warning != "" {
				problems = append(problems, warning)
			}
		}
		r.Topics = append(r.Topics, topic)
	}
	for _, t := range uncopied {
		t.Partitions = slices.Clone(t.Partitions)
		r.Uncopied = append(r.Uncopied, t)
	}
	e.addWaitingTimes(r, now)
	if r.Problems = problems; len(problems) > problemsMax {
		r.Problems = append(problems[:problemsMax], fmt.Sprintf("%d further problems", len(problems)-problemsMax))
	}
	return r
}

// addWaitingTimes sets the lag in time of the partitions that the copier does not have.
func (e *Engine) addWaitingTimes(r *mirrorinfo.Report, now clock.Mono) {
	e.mu.Lock()
	defer e.mu.Unlock()
	waiting := map[string]clock.Mono{}
	for i, t := range slices.Concat(r.Topics, r.Uncopied) {
		since, known := e.waiting[t.Topic]
		if !known {
			since = now
		}
		for j := range t.Partitions {
			if i >= len(r.Topics) || t.Partitions[j].State == mirrorinfo.Paused {
				waiting[t.Topic], t.Partitions[j].Ms = since, max(now.Sub(since).Milliseconds(), 1)
			}
		}
	}
	e.waiting = waiting
}

// reporter writes the reports of one instance.
type reporter struct {
	*Engine
	key             string
	last            []byte // the latest report that was written, without its time
	written, tidied clock.Mono
	logged          map[string]bool
}

// report writes reports until ctx is canceled, and then a last one.
func (e *Engine) report(ctx context.Context) {
	var id [6]byte
	e.host.Entropy.Read(id[:])
	r := &reporter{Engine: e, key: fmt.Sprintf("%s%s/%x", mirrorinfo.ReportPrefix, e.settings.Name, id), tidied: e.host.Clock.Mono()}
	for e.host.Clock.Sleep(min(reportInterval, e.settings.Interval), ctx.Done()) {
		r.write(ctx, false)
		if now := e.host.Clock.Mono(); now.Sub(r.tidied) > reportRetention/5 && e.leads() {
			r.tidied = now
			r.tidy(ctx)
		}
	}
	last, cancel := context.WithCancel(e.host.Life)
	defer cancel()
	go func() {
		e.host.Clock.Sleep(lastReportTimeout, last.Done())
		cancel()
	}()
	r.write(last, true)
}

func (r *reporter) write(ctx context.Context, exited bool) {
	report, now := r.status(), r.host.Clock.Mono()
	if report == nil {
		return
	}
	report.Exited = exited
	content, _ := json.Marshal(report) // plain structs
	if bytes.Equal(content, r.last) && now.Sub(r.written) < heartbeatInterval {
		return
	}
	report.TimeMs = r.host.Clock.Wall()
	value, _ := json.Marshal(report)
	if err := r.store.put(ctx, r.key, value); err == nil {
		r.last, r.written = content, now
	} else {
		report.Problems = append(report.Problems, fmt.Sprintf("cannot write the status to topic %s: %v", mirrorinfo.Topic, err))
	}
	if !exited && ctx.Err() == nil {
		r.log(report)
	}
}

// log logs each problem and each stopped partition once, and the beginning and the end of retries.
func (r *reporter) log(report *mirrorinfo.Report) {
	const retrying = "retrying"
	logger, current := r.host.Logger, map[string]bool{}
	isNew := func(text string) bool {
		seen := current[text] || r.logged[text]
		current[text] = true
		return !seen
	}
	for _, problem := range report.Problems {
		if isNew(problem) {
			logger.Warn("the mirror has a problem", "error", problem)
		}
	}
	for _, t := range report.Topics {
		for _, p := range t.Partitions {
			if p.State == mirrorinfo.Stopped && isNew(fmt.Sprint(t.Topic, " ", p.Partition)) {
				logger.Error("a partition has stopped", "topic", t.Topic, "partition", p.Partition, "error", p.Reason)
			}
			if p.State == mirrorinfo.Retrying && p.Ms > r.settings.RequestTimeout.Milliseconds() && p.TargetEnd >= 0 && isNew(retrying) {
				logger.Warn("cannot copy some partitions; retrying", "topic", t.Topic, "partition", p.Partition, "error", p.Reason)
			}
		}
	}
	if r.logged[retrying] && !current[retrying] {
		logger.Info("copying has resumed")
	}
	r.logged = current
}

// tidy deletes the old reports of this mirror's former instances.
func (r *reporter) tidy(ctx context.Context) {
	values, _ := mirrorinfo.Values(ctx, r.admin.Target.Client) // a later attempt deletes them
	for _, key := range slices.Sorted(maps.Keys(values)) {
		var report struct{ TimeMs int64 }
		if strings.HasPrefix(key, mirrorinfo.ReportPrefix+r.settings.Name+"/") && key != r.key && json.Unmarshal(values[key], &report) == nil &&
			r.host.Clock.Wall()-report.TimeMs > reportRetention.Milliseconds() && r.store.put(ctx, key, nil) != nil {
			return
		}
	}
}
