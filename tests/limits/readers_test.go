package limits

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/testkit/wait"
)

// backlog is a topic of compressed JSON records, and the number of readers that read all of it at once.
type backlog struct {
	partitions, batches int // batches counts per partition
	records, padding    int // records counts per batch; padding is the length of a text that compresses well
	readers             int
}

func readerDimensions() (all []dimension) {
	shapes := []struct {
		name  string
		usual int
		of    func(size int) backlog
	}{
		{"backlog", 4, func(n int) backlog { return backlog{12, n, 1000, 350, 4} }},
		{"compression-ratio", 2000, func(n int) backlog { return backlog{12, 2, 500, n, 4} }},
		{"partitions", 20, func(n int) backlog { return backlog{n, 2, 500, 1500, 4} }},
		{"readers", 6, func(n int) backlog { return backlog{3, 10, 1000, 350, n} }},
	}
	for _, shape := range shapes {
		write := func(s *site, size int) { shape.of(size).write(s) }
		sink := func(s *site, size int) { shape.of(size).sink(s) }
		scan := func(s *site, size int) { shape.of(size).scan(s) }
		all = append(all,
			dimension{shape.name, []string{"connect"}, shape.usual, write, sink},
			dimension{shape.name, []string{"sql"}, shape.usual, write, scan})
	}
	return all
}

func (b backlog) value(i int) []byte {
	return fmt.Appendf(nil, `{"id":%d,"text":"%s"}`, 10_000+i, strings.Repeat("x", b.padding))
}

func (b backlog) write(s *site) {
	s.createTopic("orders", b.partitions)
	client := s.client(kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ManualFlushing(),
		kgo.ProducerBatchCompression(kgo.ZstdCompression()), kgo.ProducerBatchMaxBytes(32<<20))
	var values [][]byte
	for i := range b.records {
		values = append(values, b.value(i))
	}
	for batch := range b.partitions * b.batches {
		promise := kgo.AbortingFirstErrPromise(client)
		for _, value := range values {
			record := &kgo.Record{Topic: "orders", Partition: int32(batch % b.partitions), Value: value}
			client.Produce(s.t.Context(), record, promise.Promise())
		}
		s.must(client.Flush(s.t.Context()))
		s.must(promise.Err())
	}
}

// sink runs file sinks that keep only the ID of each record, so that the files stay small.
func (b backlog) sink(s *site) {
	dir := s.t.TempDir()
	for i := range b.readers {
		s.call(http.MethodPut, fmt.Sprintf("%s/connectors/sink%d/config", s.url["connect"], i), map[string]string{
			"connector.class": "file-sink", "topics": "orders", "file": filepath.Join(dir, fmt.Sprint(i)),
			"key.converter": "string", "value.converter": "json", "value.converter.schemas.enable": "false",
			"transforms": "id", "transforms.id.type": "org.apache.kafka.connect.transforms.ExtractField$Value",
			"transforms.id.field": "id",
		}, nil)
	}
	want := int64(b.partitions * b.batches * b.records * len("10000\n"))
	for i := range b.readers {
		s.await(func() error {
			info, err := os.Stat(filepath.Join(dir, fmt.Sprint(i)))
			if err != nil {
				return err
			}
			return wait.Expect(info.Size() == want, "sink %d has written %d of %d bytes", i, info.Size(), want)
		})
	}
}

// scan runs filters that match one record of each batch.
func (b backlog) scan(s *site) {
	const create = "CREATE STREAM orders (id INT) WITH (KAFKA_TOPIC='orders', VALUE_FORMAT='JSON');"
	s.call(http.MethodPost, s.url["sql"]+"/ksql", map[string]string{"ksql": create}, nil)
	s.concurrently(b.readers, func(int) error {
		var rows json.RawMessage
		query := map[string]string{"ksql": "SELECT id FROM orders WHERE id = 10005;"}
		err := s.try(http.MethodPost, s.url["sql"]+"/query", query, &rows)
		if got, want := bytes.Count(rows, []byte("[10005]")), b.partitions*b.batches; err == nil && got != want {
			end := rows[max(0, len(rows)-300):]
			return fmt.Errorf("got %d rows, want %d; the response ends with %s", got, want, end)
		}
		return err
	})
}
