package validation

import (
	"bytes"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/internal/protocol/schemaapi"
)

// costlyPayload takes about as many steps as a JSON Schema that lists all countries in a oneOf.
func costlyPayload(_ []byte, work *int) error {
	*work -= 13_000
	if *work < 0 {
		return errors.New("too much work")
	}
	return nil
}

func TestWork(t *testing.T) {
	run(t, "small valid records also pass in a full batch", func(w *world) {
		w.batch.Policy = &schemaapi.Policy{Value: schemaapi.TopicName, Payload: true, Mode: schemaapi.Reject}
		w.send("one", 1)
		w.send("full", bytes.Repeat([]byte{1}, 10_000)...)
		w.send("excessive", bytes.Repeat([]byte{1}, 30_000)...)
		w.expect(0, "one:ok full:ok excessive:invalid")
	})
	run(t, "one topic cannot occupy all slots", func(w *world) {
		w.batch.Policy = &schemaapi.Policy{Value: schemaapi.TopicName, Payload: true}
		var running atomic.Int32
		finish := make(chan struct{})
		defer close(finish)
		for range 2 * PayloadChecksMax {
			go w.service.Begin(w.batch).Admit(func() {
				running.Add(1)
				<-finish
			})
		}
		synctest.Wait()
		w.batch.Partition.Topic = kafka.UUID{2}
		w.service.Begin(w.batch).Admit(func() {
			if n := running.Load(); n >= PayloadChecksMax {
				w.Errorf("one topic runs %d checks", n)
			}
		})
	})
}
