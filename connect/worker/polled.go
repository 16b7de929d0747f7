package worker

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/client/kafkaclient/fetchlimit"
)

// polled holds the records that the sink has not received yet. The client fetches again only when it has no records
// left. A task therefore takes them all, so that the next fetch overlaps with the writes.
type polled struct {
	partitions []queue
	behind     bool // the last poll has probably left records in the logs
}

// queue holds the responses for one partition. Each has records. They stay apart, because checkPosition must see the
// start of each.
type queue []kgo.FetchTopicPartition

func (q queue) partition() sdk.TopicPartition { return partitionOf(q[0].Records[0]) }

func (f *polled) add(fetches kgo.Fetches) {
	known := make(map[sdk.TopicPartition]int, len(f.partitions))
	for i, q := range f.partitions {
		known[q.partition()] = i
	}
	f.behind = false
	fetches.EachPartition(func(p kgo.FetchTopicPartition) {
		if len(p.Records) == 0 {
			return
		}
		last := p.Records[len(p.Records)-1]
		f.behind = f.behind || last.Offset+2 < p.LastStableOffset // the last offset may be a transaction marker
		if i, ok := known[partitionOf(last)]; ok {
			f.partitions[i] = append(f.partitions[i], p)
		} else {
			f.partitions = append(f.partitions, queue{p})
		}
	})
}

func (f *polled) empty() bool { return len(f.partitions) == 0 }

// peek returns the next batch of at most n records. It draws equally on as many partitions as the sink has lanes.
func (f *polled) peek(n, lanes int) (batch []kgo.FetchTopicPartition) {
	for i := 0; i < len(f.partitions) && n > 0; i++ {
		sharing := max(min(lanes, len(f.partitions))-i, 1)
		quota, next := (n+sharing-1)/sharing, int64(0)
		for _, p := range f.partitions[i] {
			if quota == 0 || p.Records[0].Offset < next { // the sink must learn of a truncation between two batches
				break
			}
			p.Records = p.Records[:min(len(p.Records), quota)]
			batch, next = append(batch, p), p.Records[len(p.Records)-1].Offset+1
			n, quota = n-len(p.Records), quota-len(p.Records)
		}
	}
	return batch
}

// take removes and returns the result of peek. The partitions that have records left go last, so that none starves.
func (f *polled) take(n, lanes int) []kgo.FetchTopicPartition {
	batch := f.peek(n, lanes)
	var rest []queue
	for left := batch; len(left) > 0; f.partitions = f.partitions[1:] {
		q := f.partitions[0]
		for tp := q.partition(); len(left) > 0 && partitionOf(left[0].Records[0]) == tp; left = left[1:] {
			if q[0].Records = q[0].Records[len(left[0].Records):]; len(q[0].Records) == 0 {
				q[0], q = kgo.FetchTopicPartition{}, q[1:]
			}
		}
		if f.partitions[0] = nil; len(q) > 0 {
			rest = append(rest, q)
		}
	}
	if lanes > 1 {
		f.partitions = append(f.partitions, rest...)
	} else { // in the order of the response, which needs the fewest requests
		f.partitions = slices.Insert(f.partitions, 0, rest...)
	}
	return batch
}

// drop discards the records of a partition.
func (f *polled) drop(tp sdk.TopicPartition) {
	f.partitions = slices.DeleteFunc(f.partitions, func(q queue) bool { return q.partition() == tp })
}

// giveBack discards all records, and makes the client fetch them again.
func (f *polled) giveBack(client *kgo.Client) {
	offsets := map[string]map[int32]kgo.EpochOffset{}
	for _, q := range f.partitions {
		first := q[0].Records[0]
		if offsets[first.Topic] == nil {
			offsets[first.Topic] = map[int32]kgo.EpochOffset{}
		}
		offsets[first.Topic][first.Partition] = kgo.EpochOffset{Epoch: -1, Offset: first.Offset}
	}
	client.SetOffsets(offsets)
	f.partitions = nil
}

// backlog returns the number of records, if the logs have more. Otherwise it returns 0.
func (f *polled) backlog() (records int) {
	if !f.behind {
		return 0
	}
	for _, q := range f.partitions {
		for _, p := range q {
			records += len(p.Records)
		}
	}
	return records
}

// memory returns the bytes that the records occupy.
func (f *polled) memory() (bytes int) {
	for _, q := range f.partitions {
		for _, p := range q {
			for _, r := range p.Records {
				bytes += fetchlimit.Memory(r)
			}
		}
	}
	return bytes
}
