package api

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"

	"github.com/moldau/moldau/console/internal/cells"
	"github.com/moldau/moldau/console/internal/recordfile"
	"github.com/moldau/moldau/console/records"
	"github.com/moldau/moldau/internal/client/job"
	"github.com/moldau/moldau/internal/codec/timeunit"
	"github.com/moldau/moldau/internal/service"
)

// previewMax is the number of records shown in the preview of an import.
const previewMax = 5

// importRecords starts or continues a job (see jobRequest) that produces the records in an uploaded file. It
// produces nothing unless the whole file is valid.
// With the query parameter dry, it only returns a preview. The parameters keySubject and
// valueSubject select the schemas to serialize with, and whole is passed to recordfile.Open. timeUnit is the
// unit of the numbers in date and time fields.
//
// The records can be many times as large as the file. importRecords therefore reads the file twice: first to
// check the records, and then to produce them.
func importRecords(original *request) (any, error) {
	r, err := original.forJob()
	if err != nil {
		return nil, err
	}
	defer r.abandon()
	in, err := r.openImport()
	if err != nil {
		return nil, err
	}
	count, first, err := in.check()
	if err != nil {
		return nil, err
	}
	config, notStored, err := r.importConfig(count)
	if err != nil {
		return nil, err
	}
	original.about = fmt.Sprintf("%s (%s)", r.PathValue("topic"), plural(count, "message"))
	if r.URL.Query().Get("dry") != "" {
		return map[string]any{
			"records": count, "tombstones": in.tombstones, "first": first, "ignored": orEmpty(in.file.Ignored),
			"notStored": notStored,
		}, nil
	}
	return r.startImport(original.Context(), config, in)
}

// fileImport is an uploaded file, with the means to turn its entries into records.
type fileImport struct {
	request *request
	limits  *job.Limits
	file    recordfile.File
	columns cells.Columns // nil unless a schema gives CSV cells their types
	encode  func(*recordfile.Entry) error

	tombstones int // counted by check
}

func (r *request) openImport() (*fileImport, error) {
	data, err := service.ReadBody(r.Request)
	large, isTooLarge := errors.AsType[*http.MaxBytesError](err)
	if isTooLarge {
		const format = "the file is larger than %d MB: split it into smaller files"
		return nil, badRequest(fmt.Sprintf(format, large.Limit>>20))
	}
	if err != nil {
		return nil, httpError{service.StatusOf(err, http.StatusBadRequest), "the upload failed: " + err.Error()}
	}
	params := r.URL.Query()
	in := &fileImport{request: r, limits: job.NewLimits(r.client)}
	in.file, err = recordfile.Open(data, params.Get("whole") != "")
	if err != nil {
		return nil, badRequest(err.Error())
	}
	subject := params.Get("valueSubject")
	unit, err := timeunit.Parse(params.Get("timeUnit"))
	if err != nil {
		return nil, badRequest(err.Error())
	}
	in.encode, err = r.encoder(params.Get("keySubject"), subject, unit)
	if err != nil {
		return nil, err
	}
	if in.file.Untyped && subject != "" && r.cluster.SchemaOf != nil {
		latest, err := r.cluster.SchemaOf(r.Context(), subject, latestVersion)
		if err != nil {
			return nil, badRequest("cannot load the value schema: " + err.Error())
		}
		in.columns = cells.Of(latest)
	}
	return in, nil
}

// each calls visit with each record of the file, both before and after its serialization.
func (in *fileImport) each(visit func(plain records.Record, e recordfile.Entry) error) error {
	var failure error // any other error is in the file
	err := in.file.Each(func(e recordfile.Entry) error {
		if in.columns != nil {
			e.Value = in.columns.Convert(e.Value)
		}
		e.Topic = in.request.PathValue("topic")
		plain := records.Record{Key: e.Key, Value: e.Value, Headers: e.Headers}
		failure = in.encode(&e)
		if failure != nil {
			failure = fmt.Errorf("line %d: %w", e.Line, failure)
		} else {
			failure = cmp.Or(in.request.Context().Err(), visit(plain, e))
		}
		return failure
	})
	if err != nil && failure == nil {
		return badRequest(err.Error())
	}
	return err
}

// check returns the number of records and a preview, or the error of the first invalid line.
func (in *fileImport) check() (count int, first []records.View, err error) {
	err = in.each(func(plain records.Record, e recordfile.Entry) error {
		if in.limits.IsTooLarge(in.request.Context(), e.Record) {
			return badRequest(fmt.Sprintf("line %d: the message exceeds the topic's max.message.bytes", e.Line))
		}
		if in.limits.LacksKey(in.request.Context(), e.Record) {
			return badRequest(fmt.Sprintf("line %d has no key, which a compacted topic requires", e.Line))
		}
		if count < previewMax {
			shown := plain
			first = append(first, shown.View(nil, false))
		}
		if e.Value == nil {
			in.tombstones++
		}
		count++
		return nil
	})
	return count, first, err
}
