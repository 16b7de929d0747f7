package unrecorded

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/sim/internal/actor"
	"github.com/moldau/moldau/sim/internal/records"
)

const (
	// letterBytes is max.message.bytes of a dead-letter topic.
	letterBytes = 1200
	// letterPrefix starts the names of the headers that describe a dead letter (KIP-1191).
	letterPrefix = "__dlq.errors."
)

func (e *episode) lettersTopic() string {
	if e.unnamed {
		return e.name + "-share-dlq"
	}
	return "dlq." + e.name
}

// createLetters creates the dead-letter topic, if the group needs it and it does not exist.
func (e *episode) createLetters() {
	if !e.letters || e.unnamed || e.lettersAt != actor.AnyNode || !e.running() {
		return
	}
	first := e.Env.Rand.IntN(len(e.Nodes))
	if _, ok := e.create(e.lettersTopic(), first,
		kmsg.CreateTopicsRequestTopicConfig{Name: "errors.deadletterqueue.group.enable", Value: new("true")},
		kmsg.CreateTopicsRequestTopicConfig{Name: "max.message.bytes", Value: new(fmt.Sprint(letterBytes))},
	); ok {
		e.lettersAt = e.Nodes[first]
	}
}

// checkLetters checks that exactly the discarded records have one dead letter each. The letter of a
// deleted record is optional.
func (e *episode) checkLetters() {
	if !e.letters || !e.Strict || !e.running() {
		return
	}
	for p := range e.logs {
		var seen []int64
		for _, letter := range e.readLetters(int32(p)) {
			var offset int64 = -1
			if i := slices.IndexFunc(letter.Headers, func(h kmsg.Header) bool { return h.Key == letterPrefix+"offset" }); i >= 0 {
				offset, _ = strconv.ParseInt(string(letter.Headers[i].Value), 10, 64) // an invalid number fails the comparison below
			}
			r := e.logs[p].at(offset)
			if !e.expect(r != nil && !slices.Contains(seen, offset), "unexpected dead letter for offset %d", offset) {
				return
			}
			seen = append(seen, offset)
			e.checkLetter(p, r.earliest(&e.queueRules, e.now()), &letter)
		}
		for _, r := range e.logs[p].records {
			s := r.earliest(&e.queueRules, e.now())
			e.expect(!s.discarded || s.marker || s.deleted || slices.Contains(seen, r.offset), "%+v has no dead letter", s)
		}
	}
}

// checkLetter compares a dead letter with its record.
func (e *episode) checkLetter(partition int, r queued, letter *records.Record) {
	copied, fits := letter.Value != nil, len(r.Value) < letterBytes || e.unnamed
	e.expect(r.discarded && (!r.marker || r.deleted), "%+v has a dead letter", r)
	e.expect(copied == (e.copies && fits) || r.deleted && !copied, "the dead letter of %+v has the value %q", r, letter.Value)
	e.expect(!copied || bytes.Equal(letter.Key, r.Key) && bytes.Equal(letter.Value, r.Value), "the dead letter of %+v is not a copy", r)
	var want, got strings.Builder
	for _, h := range r.Headers {
		if copied && !strings.HasPrefix(h.Key, letterPrefix) {
			fmt.Fprintf(&want, "%s=%s ", h.Key, h.Value)
		}
	}
	message := "Offset delivery count exceeded the threshold."
	if r.rejected {
		message = "Offset rejected by client."
	}
	fmt.Fprintf(&want, "%[1]stopic=%[2]s %[1]spartition=%[3]d %[1]soffset=%[4]d %[1]sgroup=%[2]s %[1]sdelivery.count=%[5]d %[1]smessage=%[6]s ",
		letterPrefix, e.name, partition, r.offset, r.count, message)
	identified := false
	for _, h := range letter.Headers {
		switch h.Key {
		case letterPrefix + "moldau.topic.id":
			identified = string(h.Value) == kafka.UUID(e.topic.ID).String()
		case letterPrefix + "moldau.timestamp":
		default:
			fmt.Fprintf(&got, "%s=%s ", h.Key, h.Value)
		}
	}
	e.expect(copied != identified, "the dead letter of %+v needs either a copy or the ID of its topic", r)
	note, ok := strings.CutPrefix(got.String(), want.String())
	e.expect(ok && (r.deleted || (note != "") == (e.copies && !fits)), "a dead letter has the headers %q instead of %q", &got, &want)
}

// readLetters returns the dead letters of a partition.
func (e *episode) readLetters(partition int32) (letters []records.Record) {
	if !e.unnamed {
		return e.fetchLetters(e.lettersAt, partition)
	}
	for _, node := range e.Nodes { // the default topic has one partition, on any broker
		letters = append(letters, e.fetchLetters(node, 0)...)
	}
	return slices.DeleteFunc(letters, func(r records.Record) bool {
		return !slices.ContainsFunc(r.Headers, func(h kmsg.Header) bool {
			return h.Key == letterPrefix+"partition" && string(h.Value) == fmt.Sprint(partition)
		})
	})
}

// fetchLetters returns the records that a broker has in a partition of the dead-letter topic.
func (e *episode) fetchLetters(node, partition int32) (letters []records.Record) {
	for e.running() {
		p := kmsg.NewFetchRequestTopicPartition()
		p.Partition, p.FetchOffset, p.PartitionMaxBytes = partition, int64(len(letters)), 1<<20
		req := kmsg.NewPtrFetchRequest()
		req.Version = 11
		req.Topics = []kmsg.FetchRequestTopic{
			{Topic: e.lettersTopic(), Partitions: []kmsg.FetchRequestTopicPartition{p}},
		}
		resp, ok := e.request(node, req).(*kmsg.FetchResponse)
		if !ok || resp.Topics[0].Partitions[0].ErrorCode != 0 { // an unused topic may be too new
			break
		}
		got := &resp.Topics[0].Partitions[0]
		for _, b := range e.decode(got.RecordBatches) {
			letters = append(letters, b.Records...)
		}
		if int64(len(letters)) >= got.HighWatermark {
			break
		}
	}
	return letters
}
