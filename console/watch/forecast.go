package watch

import (
	"cmp"
	"context"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
)

const (
	// A topic counts as growing if it has grown in each of growthIntervals intervals, so a burst causes no forecast.
	growthIntervalMs = 5 * 60 * 1000
	growthIntervals  = 3
)

// share identifies the replicas of a topic on a broker.
type share struct {
	broker int32
	topic  string
}

type shareSize struct {
	bytes    int64
	replicas int
}

type sizeSample struct {
	at    int64
	sizes map[share]shareSize
}

// growth is the sustained growth of a share. It ends when retention deletes as much as producers write.
type growth struct {
	bytesPerMs float64
	forMs      float64 // infinite if retention sets no limit
}

// forecast holds the recent sizes of all shares, and the growth that follows from them.
type forecast struct {
	samples []sizeSample
	growths map[int32][]growth // by broker, sorted by forMs
}

// updateForecast samples the sizes, if an interval has passed.
func (w *Watcher) updateForecast(ctx context.Context, now int64) {
	f := &w.forecast
	if len(f.samples) > 0 && now-f.samples[len(f.samples)-1].at < growthIntervalMs {
		return
	}
	sample := sizeSample{now, map[share]shareSize{}}
	w.sizes.Dirs.Each(func(dir kadm.DescribedLogDir) {
		dir.Topics.Each(func(p kadm.DescribedLogDirPartition) {
			of := share{p.Broker, p.Topic}
			sample.sizes[of] = shareSize{sample.sizes[of].bytes + p.Size, sample.sizes[of].replicas + 1}
		})
	})
	f.add(sample, func(topics []string) kadm.ResourceConfigs {
		configs, _ := w.admin.DescribeTopicConfigs(ctx, topics...) // a topic without its configuration has no forecast
		return configs
	})
}

func (f *forecast) add(sample sizeSample, describe func(topics []string) kadm.ResourceConfigs) {
	f.samples = append(f.samples[max(len(f.samples)-growthIntervals, 0):], sample)
	f.growths = map[int32][]growth{}
	growing := map[string][]share{} // by topic
	for of := range sample.sizes {  //det:ok the growths are sorted below
		if f.rate(of) > 0 {
			growing[of.topic] = append(growing[of.topic], of)
		}
	}
	if len(growing) == 0 {
		return
	}
	for _, c := range describe(slices.Sorted(maps.Keys(growing))) {
		for _, of := range growing[c.Name] {
			if c.Err == nil {
				rate, size := f.rate(of), sample.sizes[of]
				left := retainedBytes(c.Configs, rate, size.replicas) - float64(size.bytes)
				f.growths[of.broker] = append(f.growths[of.broker], growth{rate, max(left, 0) / rate})
			}
		}
	}
	for _, list := range f.growths { //det:ok the lists are independent
		slices.SortFunc(list, func(a, b growth) int { return cmp.Compare(a.forMs, b.forMs) })
	}
}

// rate returns the slowest growth of a share in any interval, in bytes per millisecond.
func (f *forecast) rate(of share) float64 {
	if len(f.samples) <= growthIntervals {
		return 0
	}
	slowest := math.Inf(1)
	for i, after := range f.samples[1:] {
		before := f.samples[i]
		slowest = min(slowest, float64(after.sizes[of].bytes-before.sizes[of].bytes)/float64(after.at-before.at))
	}
	return slowest
}

// retainedBytes returns the largest size that retention allows for some replicas of a topic.
func retainedBytes(configs []kadm.Config, bytesPerMs float64, replicas int) float64 {
	values := map[string]string{}
	for _, c := range configs {
		values[c.Key] = c.MaybeValue()
	}
	limit := func(name string) float64 {
		n, err := strconv.ParseInt(values[name], 10, 64)
		if err != nil || n < 0 {
			return math.Inf(1)
		}
		return float64(n)
	}
	size := func(prefix string) float64 {
		return min(limit(prefix+".ms")*bytesPerMs, limit(prefix+".bytes")*float64(replicas))
	}
	if !strings.Contains(values["cleanup.policy"], "delete") {
		return math.Inf(1)
	}
	retained := size("retention")
	if values["remote.storage.enable"] == "true" {
		retained = min(retained, size("local.retention"))
	}
	return retained + size("segment") // retention deletes whole segments
}

// fullInMs returns the time until a broker's logs have used its free space, or -1 if they never will.
func (f *forecast) fullInMs(broker int32, freeBytes int64) int64 {
	const msMax = 100 * 365 * dayMs
	free, rate := float64(freeBytes), 0.0
	for _, g := range f.growths[broker] {
		rate += g.bytesPerMs
	}
	for _, g := range f.growths[broker] {
		if freeBytes >= 0 && free <= rate*g.forMs {
			return int64(min(free/rate, msMax))
		}
		free -= g.bytesPerMs * g.forMs
		rate -= g.bytesPerMs
	}
	return -1
}
