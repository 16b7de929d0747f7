package engine

import "math"

// Untimed is the result of Source.TimeOf for a record that has no event time, such as a tombstone.
const Untimed = math.MinInt64

// skewMaxMs is the largest difference at which record timestamps count as a clock for event time.
const skewMaxMs = 60_000

// newestNote names eventTime.newest in the metadata of an input's offset.
const newestNote = "event:newest"

// estimate returns the event time for the next record of an input, which has only a record timestamp.
// That timestamp may be years away from the event times. The result depends only on the earlier records
// of the partition, so it is the same in a replay.
func (in *input) estimate(timestamp int64) int64 {
	skew := in.time - in.newest
	if in.newest < 0 || skew > skewMaxMs || skew < -skewMaxMs || !ValidTime(timestamp) {
		return max(0, in.newest)
	}
	return max(in.newest, timestamp-skew)
}

// EstimatedTime returns the time by which the task has ordered the current record, if that is Untimed.
func (t *Task) EstimatedTime() int64 {
	in := t.input(t.Now.Topic)
	if in == nil { // the task that has forwarded the record has set its time
		return t.Now.Time
	}
	return in.estimate(t.Now.Time)
}
