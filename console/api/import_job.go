package api

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/fnv"
	"net/http"

	"github.com/moldau/moldau/console/internal/recordfile"
	"github.com/moldau/moldau/console/records"
	"github.com/moldau/moldau/internal/client/job"
	"github.com/moldau/moldau/internal/client/kafkaclient/batchsize"
)

const importKind = "import"

var errOtherFile = errors.New("the messages that were already imported differ in this file: choose the same file, " +
	"in which you may correct the lines that were not imported")

// importConfig returns the configuration of an import's job. If the user may not store its progress, the job cannot
// be continued, and notStored gives the cause.
func (r *jobRequest) importConfig(count int) (c job.Config, notStored string, err error) {
	name := r.PathValue("topic")
	topics, err := r.fetchTopics(name)
	if err != nil {
		return c, "", err
	}
	if !topics.Has(name) {
		const format = "topic %q does not exist, or you are not authorized to describe it"
		return c, "", httpError{http.StatusNotFound, fmt.Sprintf(format, name)}
	}
	c.TopicID = topics[name].ID
	c.Record = job.Record{
		ID: r.id, Kind: importKind, Topic: name, Started: r.api.Clock.Wall(), Total: count, To: map[string]int{},
	}
	denial := job.CheckAccess(r.Context(), r.client, topics[name], r.group())
	if denial == nil {
		c.Group, c.Lock = r.group(), r.group()
	}
	return c, errorText(denial), nil
}

// startImport starts or continues the job of an import that has been checked.
func (r *jobRequest) startImport(ctx context.Context, c job.Config, in *fileImport) (any, error) {
	run, err := r.start(c, in.produce)
	if err != nil {
		return nil, err
	}
	if !r.waits {
		return run.view(), nil
	}
	result, err := run.await(ctx, func(job.Record) error { return nil })
	if err != nil {
		return nil, fmt.Errorf("only %d of %d messages were produced: %w", result.Sent, c.Total, err)
	}
	return map[string]any{"records": result.Sent}, nil
}

// importedRow is the position of a record in its file.
type importedRow struct {
	index  int64
	line   int
	digest uint64
}

func (r importedRow) String() string { return fmt.Sprint("line ", r.line) }

// eachRow is like each, and also passes the checksum of each record before its serialization. The checksums of
// rows can be added in any order.
func (in *fileImport) eachRow(visit func(importedRow, recordfile.Entry) error) error {
	var index int64
	var length [8]byte
	sum := fnv.New64a()
	add := func(number int64, data []byte) {
		binary.BigEndian.PutUint64(length[:], uint64(number))
		sum.Write(length[:])
		sum.Write(data)
	}
	return in.each(func(plain records.Record, e recordfile.Entry) error {
		sum.Reset()
		add(index, plain.Key)
		add(int64(len(plain.Value)), plain.Value)
		for _, header := range plain.Headers {
			add(int64(len(header.Key)), []byte(header.Key))
			add(int64(len(header.Value)), header.Value)
		}
		index++
		return visit(importedRow{index - 1, e.Line, sum.Sum64()}, e)
	})
}

// checkSameFile returns an error unless the file has the rows that earlier runs of a job have sent.
func (in *fileImport) checkSameFile(earlier job.Record) error {
	if earlier.Sent == 0 {
		return nil
	}
	var digest uint64
	err := in.eachRow(func(row importedRow, _ recordfile.Entry) error {
		if earlier.Rows.Has(row.index) {
			digest += row.digest
		}
		return nil
	})
	if err == nil && digest != earlier.Digest {
		return errOtherFile
	}
	return err
}

// produce sends the rows that the job has not sent yet, one step's worth at a time.
func (in *fileImport) produce(ctx context.Context, s *job.Session) error {
	var piece []job.Item[importedRow]
	pieceBytes := 0
	flush := func() error {
		err := job.Send(ctx, s, piece, func(rows []importedRow) ([]job.Note, error) {
			for _, row := range rows {
				s.Rows.Add(job.Span{From: row.index, To: row.index + 1})
				s.Digest += row.digest
			}
			return nil, nil
		})
		piece, pieceBytes = piece[:0], 0
		return err
	}
	err := in.checkSameFile(s.Record)
	if err != nil {
		return err
	}
	err = in.eachRow(func(row importedRow, e recordfile.Entry) (err error) {
		if s.Rows.Has(row.index) {
			return nil
		}
		bytes := batchsize.Plain(e.Record)
		if len(piece) == job.StepRecordsMax || pieceBytes+bytes > job.StepBytesMax {
			err = flush()
		}
		e.Partition = job.AnyPartition
		piece = append(piece, job.Item[importedRow]{Record: e.Record, Source: row})
		pieceBytes += bytes
		return err
	})
	if err != nil {
		return err
	}
	return flush()
}
