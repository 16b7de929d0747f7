package connectors

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/testkit/wait"
)

func fileSink(schemas bool) func(context.Context, *side) (runner, error) {
	record := func(o order) *kgo.Record {
		if schemas {
			return &kgo.Record{Value: fmt.Appendf(nil, valueEnvelope, o.json())}
		}
		return &kgo.Record{Value: o.json()}
	}
	return func(ctx context.Context, s *side) (runner, error) {
		path := filepath.Join(s.Dir, s.name)
		file, err := os.Create(path)
		if err != nil {
			return nil, err
		}
		s.cleanup = append(s.cleanup, file.Close, func() error { return os.Remove(path) })
		err = s.createTopic(ctx, s.name)
		if err != nil {
			return nil, err
		}
		var added bytes.Buffer
		run := func(ctx context.Context) (Result, error) {
			orders, lines := s.next(), 0
			added.Reset()
			r, err := s.drain(ctx, func() error { return s.write(ctx, each(orders, record)) }, func() error {
				before := added.Len()
				_, err := added.ReadFrom(file)
				if err != nil {
					return wait.Abort(err)
				}
				lines += bytes.Count(added.Bytes()[before:], []byte("\n"))
				return wait.Expect(lines >= len(orders), "the file has %d of %d lines", lines, len(orders))
			})
			if err != nil {
				return r, err
			}
			got := linesOf(added.Bytes(), fieldsOf)
			want := each(orders, func(o order) []byte { return fieldsOf(o.json()) })
			return r, expectEqual(digest(slices.Values(got)), digest(want))
		}
		return run, s.start(ctx, map[string]string{
			"connector.class": "org.apache.kafka.connect.file.FileStreamSinkConnector", "topics": s.name, "file": path,
			"value.converter":                "org.apache.kafka.connect.json.JsonConverter",
			"value.converter.schemas.enable": strconv.FormatBool(schemas),
		})
	}
}

// linesOf converts the lines of a text.
func linesOf(text []byte, convert func([]byte) []byte) (lines [][]byte) {
	for line := range bytes.Lines(text) {
		lines = append(lines, convert(bytes.TrimSuffix(line, []byte("\n"))))
	}
	return lines
}

// fieldsOf returns the sorted fields of an order. Moldau writes it as JSON, and Apache's sink as Struct{a=1,b=x} or as
// {a=1, b=x}.
func fieldsOf(line []byte) []byte {
	line = bytes.Trim(bytes.TrimPrefix(line, []byte("Struct")), "{}")
	line = bytes.ReplaceAll(bytes.ReplaceAll(line, []byte(`":`), []byte("=")), []byte(`"`), nil)
	fields := bytes.Split(line, []byte(","))
	for i := range fields {
		fields[i] = bytes.TrimSpace(fields[i])
	}
	slices.SortFunc(fields, bytes.Compare)
	return bytes.Join(fields, []byte(","))
}
