package validation

import (
	"bytes"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/internal/protocol/schemaapi"
)

// The IDs of the world's schemas.
const (
	alternatives = 1 + iota // like a JSON Schema with a oneOf of many objects
	slow                    // each payload takes a whole turn, and waits for the test
	huge                    // like slow, but needs the largest turn
	endless
)

// payload returns the payload check of a schema.
func (w *world) payload(id int32) func([]byte, *int) error {
	steps := map[int32]int{alternatives: 100_000, slow: turns()[0].steps, huge: workBase, endless: 2 * workBase}[id]
	return func(_ []byte, work *int) error {
		*work = max(*work-steps, -1)
		if *work < 0 {
			return errors.New("too much work")
		}
		if id != alternatives {
			w.mu.Lock()
			w.started++
			w.mu.Unlock()
			<-w.finish
		}
		return nil
	}
}

// checking runs a test with payload checks.
func checking(t *testing.T, name string, test func(w *world)) {
	run(t, name, func(w *world) {
		w.set(endless, 0, nil)
		w.batch.Policy = &schemaapi.Policy{Value: schemaapi.TopicName, Payload: true, Mode: schemaapi.Reject}
		test(w)
	})
}

// flood sends a batch of 100 records on each of several new connections.
func (w *world) flood(topic, id byte, connections int) {
	w.batch.Partition.Topic = kafka.UUID{topic}
	for range connections {
		w.conn = Connection{}
		w.send("costly", bytes.Repeat([]byte{id}, 100)...)
	}
}

func (w *world) expectStarted(want int) {
	w.Helper()
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.started != want {
		w.Fatalf("%d checks have started, want %d", w.started, want)
	}
}

func TestWork(t *testing.T) {
	checking(t, "the result of a record does not depend on its batch", func(w *world) {
		w.send("full", bytes.Repeat([]byte{alternatives}, 30_000)...)
		w.send("endless", endless)
		w.send("after minutes", slices.Repeat([]byte{alternatives}, 50_000)...)
		w.expect(0, "full:ok endless:invalid after minutes:invalid")
	})
	checking(t, "a check does not delay the other topics of its connection", func(w *world) {
		w.send("slow", slow)
		w.send("behind", alternatives)
		w.batch.Partition.Topic = kafka.UUID{2}
		w.send("other", alternatives)
		w.expect(0, "other:ok")
		w.finish <- struct{}{}
		w.expect(0, "slow:ok behind:ok")
	})
	checking(t, "two costly topics leave a slot", func(w *world) {
		w.flood(1, slow, 20)
		w.flood(2, slow, 20)
		w.batch.Partition.Topic = kafka.UUID{3}
		w.send("other", alternatives)
		w.expect(0, "other:ok")
	})
	checking(t, "many costly topics delay another by one record each", func(w *world) {
		for topic := range byte(slotsMax) {
			w.flood(10+topic, slow, 1)
		}
		w.batch.Partition.Topic = kafka.UUID{3}
		w.send("other", alternatives)
		w.expect(0, "")
		w.finish <- struct{}{}
		w.expect(0, "other:ok")
	})
	checking(t, "only one huge payload is checked at a time", func(w *world) {
		for topic := range byte(slotsMax) {
			w.flood(10+topic, huge, 2)
		}
		w.expectStarted(1)
		w.batch.Partition.Topic = kafka.UUID{3}
		w.send("other", alternatives)
		w.expect(0, "other:ok")
	})
	checking(t, "counting never waits for a check", func(w *world) {
		w.batch.Policy.Mode = schemaapi.Count
		w.send("known", alternatives)
		for range 300 {
			w.send("a", slow)
		}
		w.expect(0, "known:ok"+strings.Repeat(" a:ok", 300))
		if w.service.Reports()[0].Unchecked == 0 {
			w.Error("the batches beyond the topic's share are not reported")
		}
	})
	checking(t, "a stop accepts no unchecked payload", func(w *world) {
		w.send("a", slow, slow)
		w.service.Cancel()
		w.finish <- struct{}{}
		synctest.Wait()
		w.expect(0, "a:retry")
	})
}
