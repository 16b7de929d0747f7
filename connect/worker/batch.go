package worker

import (
	"strconv"
	"strings"
	"time"
)

// The defaults of a sink's consumer properties.
const (
	pollRecordsUsual = 5000
	pollRecordsMax   = 20_000
	pollInterval     = 5 * time.Minute
	sessionTimeout   = 45 * time.Second
)

const (
	// batchGrowth limits the factor by which a batch exceeds the previous batch.
	batchGrowth = 8
	// firstRecordTime is the time for each record that a sink is assumed to need before its first Put.
	firstRecordTime = 300 * time.Millisecond
	// A full batch that takes between these times is doubled beyond the usual limit, because round trips may dominate
	// it.
	doubleTimeMin, doubleTimeMax = 50 * time.Millisecond, 500 * time.Millisecond
)

// batchLimit limits a batch by its number of records and by its expected duration.
type batchLimit struct {
	recordsUsual, recordsMax int
	duration                 time.Duration
}

// first returns the size of the first batch.
func (b batchLimit) first() int { return min(max(int(b.duration/firstRecordTime), 1), b.recordsUsual) }

// after returns the size of the next batch. The previous batch had the given limit and took the given
// time for the given number of records.
func (b batchLimit) after(limit, records int, took time.Duration) int {
	fit := float64(records) * float64(b.duration) / float64(max(took, 1))
	ceiling := limit
	switch {
	case took > 4*doubleTimeMax:
		ceiling = limit / 2
	case records == limit && took >= doubleTimeMin && took <= doubleTimeMax:
		ceiling = min(2*limit, b.recordsMax)
	}
	return int(max(min(fit, float64(max(limit, batchGrowth*records)), float64(max(ceiling, b.recordsUsual))), 1))
}

// consumerNumber returns a numeric consumer property of the connector or the worker.
func (p *Plan) consumerNumber(name string, fallback int64) int64 {
	text := p.defaults["consumer."+name]
	for _, o := range p.overrides {
		if o.clientKind == "consumer" && o.name == name {
			text = o.value
		}
	}
	if n, err := strconv.ParseInt(strings.TrimSpace(text), 10, 32); err == nil && n > 0 {
		return n
	}
	return fallback
}

func (p *Plan) consumerMillis(name string, fallback time.Duration) time.Duration {
	return time.Duration(p.consumerNumber(name, fallback.Milliseconds())) * time.Millisecond
}
