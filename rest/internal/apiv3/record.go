package apiv3

import (
	"cmp"
	"encoding/json/jsontext"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/rest/internal/formats"
	"github.com/moldau/moldau/rest/internal/producer"
	"github.com/moldau/moldau/rest/internal/wire"
)

// recordRequest is a record to produce.
type recordRequest struct {
	ID        wire.Text          `json:"id"` // only in a batch
	Partition wire.Number[int32] `json:"partition_id"`
	Headers   []struct {
		Name  string         `json:"name"`
		Value jsontext.Value `json:"value"`
	} `json:"headers"`
	Key       *dataRequest `json:"key"`
	Value     *dataRequest `json:"value"`
	Timestamp wire.Text    `json:"timestamp"`

	err error // of the decoding
}

// dataRequest is a key or a value.
type dataRequest struct {
	Type     string             `json:"type"`
	Subject  string             `json:"subject"`
	Strategy string             `json:"subject_name_strategy"`
	ID       wire.Number[int32] `json:"schema_id"`
	Version  wire.Number[int32] `json:"schema_version"`
	Text     string             `json:"schema"`
	Data     jsontext.Value     `json:"data"`
}

// recordReport describes a record that was written.
type recordReport struct {
	Code      int         `json:"error_code,omitzero"`
	ID        string      `json:"id,omitzero"`
	Cluster   string      `json:"cluster_id"`
	Topic     string      `json:"topic_name"`
	Partition int32       `json:"partition_id"`
	Offset    int64       `json:"offset"`
	Timestamp string      `json:"timestamp"`
	Key       *dataReport `json:"key,omitzero"`
	Value     *dataReport `json:"value,omitzero"`

	err error // replaces the report
}

type dataReport struct {
	Type    formats.Format `json:"type"`
	Subject string         `json:"subject,omitzero"`
	ID      int32          `json:"schema_id,omitzero"`
	Version int            `json:"schema_version,omitzero"`
	Size    int            `json:"size"`
}

// converter converts the records that are written together.
type converter struct {
	*call
	name string // of the topic
	// lookups also keeps the failures, so that an unavailable registry delays the records only once.
	lookups map[formats.Selector]lookup
}

type lookup struct {
	found *formats.Schema
	err   error
}

func (c *converter) record(given *recordRequest, report *recordReport, now int64) (r producer.Record) {
	if err := cmp.Or(given.err, c.Context().Err()); err != nil {
		return producer.Record{Err: err}
	}
	r.Partition, r.Pinned, r.Timestamp = given.Partition.Value, given.Partition.Given, now
	var timeErr, keyErr, valueErr error
	if given.Timestamp != "" {
		r.Timestamp, timeErr = given.Timestamp.Millis()
	}
	r.Key, report.Key, keyErr = c.data(given.Key, "key")
	r.Value, report.Value, valueErr = c.data(given.Value, "value")
	r.Err = cmp.Or(timeErr, keyErr, valueErr)
	for _, h := range given.Headers {
		value, err := formats.Binary.Encode(h.Value)
		if err != nil {
			r.Err = badRequest("The value of the header %q must be base64: %v", h.Name, err)
		}
		r.Headers = append(r.Headers, kmsg.Header{Key: h.Name, Value: value})
	}
	return r
}

func (c *converter) data(d *dataRequest, part string) (data []byte, report *dataReport, err error) {
	if d == nil {
		return nil, nil, nil
	}
	format, known := formats.Parse(d.Type)
	selector := formats.Selector{Subject: d.Subject, Strategy: strings.ToUpper(d.Strategy), ID: d.ID, Version: d.Version, Text: d.Text}
	selects := selector != formats.Selector{}
	switch {
	case !known && d.Type != "":
		return nil, nil, badRequest("The type of the %s must be BINARY, JSON, STRING, AVRO, JSONSCHEMA or PROTOBUF.", part)
	case known && !format.HasSchema() && selects:
		return nil, nil, badRequest("A %s of type %s cannot have a schema or a subject.", part, format)
	case d.Text != "" && (!known || d.ID.Given || d.Version.Given), d.ID.Given && d.Version.Given:
		return nil, nil, badRequest("The %s can have only one of schema_id, schema_version, and schema with type.", part)
	case !known && !selects && formats.IsNull(d.Data):
		return nil, nil, nil
	}
	var found *formats.Schema
	report = &dataReport{Type: format}
	if !known || format.HasSchema() {
		selector.Topic, selector.IsKey, selector.Format = c.name, part == "key", format
		found, err = c.resolve(selector)
		if err != nil {
			return nil, nil, err
		}
		report = &dataReport{Type: found.Format, Subject: found.Subject, ID: found.ID.Number, Version: found.Version}
	}
	data, err = c.api.Encoder.Encode(report.Type, found, d.Data, part == "key")
	if err != nil {
		return nil, nil, badRequest("Cannot convert the %s to %s: %v", part, report.Type, err)
	}
	if growth := len(data) - len(d.Data); growth > 0 { // from the defaults of a schema
		if err := c.Charge(int64(growth)); err != nil {
			return nil, nil, err
		}
	}
	report.Size = len(data)
	return data, report, nil
}

func (c *converter) resolve(s formats.Selector) (*formats.Schema, error) {
	l, known := c.lookups[s]
	if !known {
		l.found, l.err = c.api.Registry.Resolve(c.Context(), s)
		if l.err != nil && wire.ErrorOf(l.err).Code == wire.RegistryFailed {
			l.err = wire.Errorf(wire.SerializationFailed, "%v", l.err)
		}
		c.lookups[s] = l
	}
	if l.err == nil && s.Format != "" && s.Format != l.found.Format {
		return nil, badRequest("Schema %s has the type %s, not %s.", l.found.ID, l.found.Format, s.Format)
	}
	return l.found, l.err
}
