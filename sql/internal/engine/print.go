package engine

import (
	"cmp"
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/client/kafkaclient/topicchange"
	"github.com/moldau/moldau/sql/internal/ast"
	"github.com/moldau/moldau/sql/internal/sqlerr"
)

const (
	// printFetchBytes is the maximum size of a fetch response for PRINT.
	printFetchBytes = 1 << 20
	// schemaTimeout limits the lookup of the schema of a printed record.
	schemaTimeout = 2 * time.Second
)

// Lines receives the output of PRINT. An error stops the statement.
type Lines interface {
	// Start precedes the lines. id is the ID by which CloseQuery stops the statement.
	Start(id string) error
	Line(text string) error
}

// Print executes a PRINT statement until its LIMIT, or until ctx is done.
func (s *Session) Print(ctx context.Context, stmt *ast.Print, out Lines) error {
	e := s.e
	if err := e.require(ctx, opRead, stmt.Topic); err != nil {
		return err
	}
	if info, err := describeTopic(ctx, e.client, stmt.Topic); err != nil {
		return err
	} else if !info.Exists {
		topics, _ := e.listTopics(ctx, e.callerClient(ctx)) // only for the suggestion
		var names []string
		for _, t := range topics {
			names = append(names, t.Name)
		}
		return sqlerr.New(sqlerr.Topic, stmt, "the topic %s does not exist", stmt.Topic).DidYouMean(stmt.Topic, names)
	}
	t := &transient{id: e.newID("print"), text: ast.Format(stmt)}
	return e.runTransient(ctx, t, []string{stmt.Topic}, func(ctx context.Context) error {
		ends, err := e.endOffsets(ctx, []string{stmt.Topic})
		if err != nil {
			return err
		}
		from := map[int32]kgo.Offset{}
		for p, end := range ends[stmt.Topic] {
			if from[int32(p)] = kgo.NewOffset().At(end); stmt.FromBeginning {
				from[int32(p)] = kgo.NewOffset().AtStart()
			}
		}
		cl, err := e.host.Client(kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{stmt.Topic: from}),
			kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.FetchMaxBytes(printFetchBytes), topicchange.Option())
		if err != nil {
			return err
		}
		defer e.host.CloseClient(cl)
		go topicchange.Follow(ctx, e.host.Clock, cl, stmt.Topic, int32(len(from)))
		if err := out.Start(t.id); err != nil {
			return err
		}
		return (&printer{e: e, out: out}).run(ctx, cl, stmt)
	})
}

// printer formats records, and reports their formats whenever those change.
type printer struct {
	e       *Engine
	out     Lines
	formats [2]string // of the keys and the values
	retryAt int64     // the wall-clock time before which the registry is not tried again
}

func (p *printer) run(ctx context.Context, cl *kgo.Client, stmt *ast.Print) error {
	for seen, printed := 0, 0; stmt.Limit == nil || printed < *stmt.Limit; {
		fetches := cl.PollFetches(ctx)
		if err := cmp.Or(context.Cause(ctx), fetches.Err()); err != nil {
			return topicchange.Explain(err)
		}
		for r := range fetches.RecordsAll() {
			if seen++; (seen-1)%max(1, stmt.Interval) != 0 || stmt.Limit != nil && printed == *stmt.Limit {
				continue
			}
			if err := p.print(ctx, r); err != nil {
				return err
			}
			printed++
		}
	}
	return nil
}

func (p *printer) print(ctx context.Context, r *kgo.Record) error {
	var texts [2]string
	for i, data := range [][]byte{r.Key, r.Value} {
		var format string
		if texts[i], format = p.show(ctx, data); format == p.formats[i] || data == nil && p.formats[i] != "" {
			continue
		}
		p.formats[i] = format
		if err := p.out.Line([]string{"Key", "Value"}[i] + " format: " + format); err != nil {
			return err
		}
	}
	at := r.Timestamp.UTC().Format("2006/01/02 15:04:05.000 Z")
	return p.out.Line(fmt.Sprintf("rowtime: %s, key: %s, value: %s, partition: %d", at, texts[0], texts[1], r.Partition))
}

// show returns data as one line of text, and the name of the format that it appears to have.
func (p *printer) show(ctx context.Context, data []byte) (text, format string) {
	switch {
	case data == nil:
		return "<null>", "unknown, because there is no data"
	case utf8.Valid(data) && !strings.ContainsFunc(string(data), func(r rune) bool { return unicode.IsControl(r) && !unicode.IsSpace(r) }):
		text = strings.NewReplacer("\n", `\n`, "\r", `\r`).Replace(string(data))
		if json.Valid(data) {
			return text, "JSON or KAFKA_STRING"
		}
		return text, "KAFKA_STRING"
	}
	if now := p.e.host.Clock.Wall(); len(data) >= 5 && data[0] == 0 && binary.BigEndian.Uint32(data[1:]) != 0 && now >= p.retryAt {
		ctx, cancel := context.WithTimeout(ctx, schemaTimeout)
		defer cancel()
		if decoded, err := p.e.schemas.ToJSON(ctx, data, nil); err == nil {
			return string(decoded), "AVRO, JSON_SR or PROTOBUF"
		} else if ctx.Err() != nil {
			p.retryAt = now + time.Minute.Milliseconds()
		}
	}
	switch len(data) {
	case 4:
		return fmt.Sprint(int32(binary.BigEndian.Uint32(data))), "KAFKA_INT"
	case 8:
		return fmt.Sprint(int64(binary.BigEndian.Uint64(data))), "KAFKA_BIGINT or KAFKA_DOUBLE"
	}
	quoted := strconv.QuoteToASCII(string(data))
	return quoted[1 : len(quoted)-1], "unknown"
}
