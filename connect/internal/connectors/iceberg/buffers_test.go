package iceberg

import (
	"strings"
	"testing"

	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/base/budget"
)

func TestTasksShareTheMemoryBudget(t *testing.T) {
	const tasks, limit = 8, 512 << 20
	memory, s := budget.WithLimit(limit), newTopicSite(t)
	s.produce(strings.Repeat(strings.Repeat("k", 1<<20)+" ", 12))
	var all []*topicSink
	var records []sdk.Record
	for range tasks {
		task := s.newTask()
		task.buffers = openBuffers(memory)
		all, records = append(all, task), s.decode(task, 0)
	}
	for i := range records {
		for _, task := range all {
			task.format = formatBinary
			must(t, task.Put(t.Context(), records[i:i+1]))
		}
	}
	var buffered int64
	for _, task := range all {
		buffered += task.bytes
	}
	if buffered*commitFactor > int64(memory.Size(budget.Buffers)) {
		t.Errorf("the tasks buffer %d MiB", buffered>>20)
	}
}

func TestFileHoldsALargeValueOnce(t *testing.T) {
	text := &field{ID: 1, Name: "s", Required: true, Type: &dataType{kind: kindString}}
	l, err := newLayout(schema{Fields: []*field{text}}, spec{})
	must(t, err)
	w := newFileWriter(l, "uncompressed")
	must(t, w.add(cell{value: make([]byte, 100_000)}.append(nil)))
	data, err := w.close()
	if err != nil || len(data) > 101_000 {
		t.Errorf("the file has %d bytes: %v", len(data), err)
	}
}
