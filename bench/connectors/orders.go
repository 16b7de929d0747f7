package connectors

import (
	"context"
	"crypto/md5"
	"encoding/json"
	"fmt"
	"iter"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// order is a flat row of about 150 bytes of JSON. Its fields follow from its ID and its version.
type order struct{ id, version int }

const orderColumns = "id bigint PRIMARY KEY, version bigint, customer bigint, city text, status text, note text, " +
	"amount float8, paid boolean"

// format formats the eight fields with fmt's verbs.
func (o order) format(layout string) []byte {
	note := fmt.Sprint("order ", o.id, " of the web shop")
	amount := float64(o.id%9973) + 0.25
	return fmt.Appendf(nil, layout, o.id, o.version, o.id*7919%1e6, "Prague", "shipped", note, amount, o.id%2 == 0)
}

func (o order) json() []byte {
	return o.format(`{"id":%d,"version":%d,"customer":%d,"city":%q,"status":%q,"note":%q,"amount":%v,"paid":%t}`)
}

// The envelopes of Kafka's JsonConverter, with a verb for the payload.
const (
	idField     = `{"type":"int64","optional":false,"field":"id"}`
	keyEnvelope = `{"schema":{"type":"struct","fields":[` + idField + `],"optional":false,"name":"shop.Key"},` +
		`"payload":{"id":%d}}`
	valueEnvelope = `{"schema":{"type":"struct","fields":[` + idField +
		`,{"type":"int64","optional":true,"field":"version"},{"type":"int64","optional":true,"field":"customer"}` +
		`,{"type":"string","optional":true,"field":"city"},{"type":"string","optional":true,"field":"status"}` +
		`,{"type":"string","optional":true,"field":"note"},{"type":"double","optional":true,"field":"amount"}` +
		`,{"type":"boolean","optional":true,"field":"paid"}],"optional":false,"name":"shop.Order"},"payload":%s}`
)

// next returns the orders of a new run. No earlier run has used their IDs.
func (s *side) next() []order {
	orders := make([]order, s.records)
	for i := range orders {
		orders[i].id = s.runs*s.records + i
	}
	s.runs++
	return orders
}

// each converts orders.
func each[T any](orders []order, convert func(order) T) iter.Seq[T] {
	return func(yield func(T) bool) {
		for _, o := range orders {
			if !yield(convert(o)) {
				return
			}
		}
	}
}

// digest identifies a sequence of lines. PostgreSQL has the same hash function.
func digest(lines iter.Seq[[]byte]) string {
	h := md5.New()
	for line := range lines {
		h.Write(line)
		h.Write([]byte("\n"))
	}
	return fmt.Sprintf("%x", h.Sum(nil))
}

func expectEqual(got, want string) error {
	if got != want {
		return fmt.Errorf("the destination differs from the model: its digest is %s instead of %s", got, want)
	}
	return nil
}

func identifier(name string) string { return strings.ReplaceAll(name, "-", "_") }

// createTopic creates a topic with one partition, which is deleted after the job.
func (s *side) createTopic(ctx context.Context, topic string) error {
	admin := kadm.NewClient(s.client)
	_, err := admin.CreateTopic(ctx, 1, 1, nil, topic)
	if err != nil {
		return err
	}
	s.cleanup = append(s.cleanup, func() error {
		s.client.PurgeTopicsFromClient(topic)
		_, err := admin.DeleteTopic(context.WithoutCancel(ctx), topic)
		return err
	})
	return nil
}

// write appends records to the topic of s.
func (s *side) write(ctx context.Context, records iter.Seq[*kgo.Record]) error {
	promise := kgo.AbortingFirstErrPromise(s.client)
	for r := range records {
		r.Topic = s.name
		s.client.Produce(ctx, r, promise.Promise())
	}
	return promise.Err()
}

// read returns the values of n records of a topic, from an offset.
func (s *side) read(ctx context.Context, topic string, from, n int) (values [][]byte, err error) {
	start := map[string]map[int32]kgo.Offset{topic: {0: kgo.NewOffset().At(int64(from))}}
	client, err := kgo.NewClient(kgo.SeedBrokers(s.BrokerAddr), kgo.ConsumePartitions(start))
	if err != nil {
		return nil, err
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(ctx, runTimeout)
	defer cancel()
	for len(values) < n && err == nil {
		fetches := client.PollFetches(ctx)
		fetches.EachRecord(func(r *kgo.Record) { values = append(values, r.Value) })
		err = fetches.Err()
	}
	return values, err
}

// member returns a member of nested JSON objects, or nil.
func member(text []byte, path ...string) []byte {
	for _, name := range path {
		var members map[string]json.RawMessage
		_ = json.Unmarshal(text, &members) // the comparison with the model fails
		text = members[name]
	}
	return text
}
