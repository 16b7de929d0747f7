package apiv2

import (
	"cmp"
	"context"
	"encoding/json/jsontext"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/schema/tree"
	"github.com/moldau/moldau/rest/internal/formats"
	"github.com/moldau/moldau/rest/internal/producer"
	"github.com/moldau/moldau/rest/internal/wire"
)

type produceRequest struct {
	Records []*struct {
		Key       jsontext.Value     `json:"key"`
		Value     jsontext.Value     `json:"value"`
		Partition wire.Number[int32] `json:"partition"`
		Headers   []header           `json:"headers"`
	} `json:"records"`
	KeySchema     string             `json:"key_schema"`
	ValueSchema   string             `json:"value_schema"`
	KeySchemaID   wire.Number[int32] `json:"key_schema_id"`
	ValueSchemaID wire.Number[int32] `json:"value_schema_id"`
}

// header has the form of the v3 API. Strimzi's bridge calls the name key.
type header struct {
	Name  string         `json:"name"`
	Key   string         `json:"key"`
	Value jsontext.Value `json:"value"`
}

func encodeHeaders(index int, given []header) (headers []kmsg.Header, err error) {
	for _, h := range given {
		name := cmp.Or(h.Name, h.Key)
		value, err := formats.Binary.Encode(h.Value)
		if err != nil {
			return nil, wire.Errorf(http.StatusBadRequest, "The value of the header %q of record %d must be base64: %v", name, index, err)
		}
		headers = append(headers, kmsg.Header{Key: name, Value: value})
	}
	return headers, nil
}

// encoder converts the keys or the values of a request.
type encoder struct {
	formats.Selector
	*formats.Encoder
	part     string // key or value
	missing  int    // the error code for a missing schema
	resolved *formats.Schema
}

func (e *encoder) resolve(ctx context.Context, registry *formats.Registry) (err error) {
	switch given := e.ID.Given || e.Text != ""; {
	case given && e.Format.HasSchema():
		e.resolved, err = registry.Resolve(ctx, e.Selector)
	case given:
		err = wire.Errorf(http.StatusUnprocessableEntity, "The request has a %s schema, but its content type selects the format %s.", e.part, e.Format.Lower())
	}
	return err
}

func (e *encoder) encode(r *wire.Request, index int, value jsontext.Value) (data []byte, err error) {
	code := wire.ConversionFailed
	switch {
	case formats.IsNull(value):
	case e.resolved != nil:
		data, err = e.Encode(e.Format, e.resolved, value, e.IsKey)
	case e.Format.HasSchema():
		return nil, wire.Errorf(e.missing, "Record %d has a %s, but the request has neither %[2]s_schema nor %[2]s_schema_id.", index, e.part)
	default:
		code = http.StatusBadRequest
		data, err = e.Encode(e.Format, nil, value, e.IsKey)
	}
	if err != nil && e.Format == formats.Binary && withoutParameters(r.Header.Get("Content-Type")) != vendorPrefix+".binary.v2+json" {
		err = fmt.Errorf("%w. This content type means base64. To send JSON, use the content type %s.json.v2+json", err, vendorPrefix)
	}
	if err != nil {
		return nil, wire.Errorf(code, "Cannot convert the %s of record %d to %s: %v", e.part, index, e.Format.Lower(), err)
	}
	if growth := len(data) - len(value); growth > 0 { // from the defaults of a schema
		err = r.Charge(int64(growth))
	}
	return data, err
}

func (e *encoder) appendID(out []byte) []byte {
	if e.resolved == nil {
		return append(out, "null"...)
	}
	return strconv.AppendInt(out, int64(e.resolved.ID.Number), 10)
}

func (a *API) produce(r *wire.Request) error {
	format, err := contentFormat(r)
	if err != nil {
		return err
	}
	var partition wire.Number[int32]
	if r.PathValue("partition_id") != "" {
		number, err := r.PathNumber("partition_id")
		if err != nil {
			return err
		}
		partition = wire.Number[int32]{Value: number, Given: true}
	}
	var body produceRequest
	if err := r.Decode(&body); err != nil {
		return err
	}
	if len(body.Records) == 0 || slices.Contains(body.Records, nil) {
		return wire.Errorf(http.StatusUnprocessableEntity, "The field records must have at least one record, and no null.")
	}
	if err := r.Charge(int64(len(body.Records)) * producer.RecordBytes); err != nil {
		return err
	}
	ctx, topic := r.Context(), r.PathValue("topic")
	keys := &encoder{Encoder: a.Encoder, part: "key", missing: wire.NoKeySchema, Selector: formats.Selector{Topic: topic, IsKey: true, Format: format, ID: body.KeySchemaID, Text: body.KeySchema}}
	values := &encoder{Encoder: a.Encoder, part: "value", missing: wire.NoValueSchema, Selector: formats.Selector{Topic: topic, Format: format, ID: body.ValueSchemaID, Text: body.ValueSchema}}
	records, err := a.Producer.Produce(ctx, r.Client, topic, func() ([]producer.Record, error) {
		if err := cmp.Or(keys.resolve(ctx, a.Registry), values.resolve(ctx, a.Registry)); err != nil {
			return nil, err
		}
		records, now := make([]producer.Record, len(body.Records)), a.Producer.Now()
		for i, given := range body.Records {
			key, keyErr := keys.encode(r, i, given.Key)
			value, valueErr := values.encode(r, i, given.Value)
			headers, headersErr := encodeHeaders(i, given.Headers)
			if err := cmp.Or(keyErr, valueErr, headersErr, ctx.Err()); err != nil {
				return nil, err
			}
			records[i] = producer.Record{
				Key: key, Value: value, Headers: headers, Timestamp: now, Partition: given.Partition.Or(partition.Value), Pinned: given.Partition.Given || partition.Given,
			}
		}
		return records, nil
	})
	if err != nil {
		return topicError(r, err)
	}
	if partition.Given && !slices.ContainsFunc(records, func(r producer.Record) bool { return r.Err == nil || wire.ErrorOf(r.Err).Code != wire.NoPartition }) {
		return records[0].Err
	}
	return r.Send(report(records, keys, values))
}

// report returns the response to a produce request. Only authentication and authorization affect its status.
func report(records []producer.Record, keys, values *encoder) (status int, out []byte) {
	const entryBytes = 72
	status = http.StatusOK
	out = append(make([]byte, 0, entryBytes*(len(records)+1)), `{"offsets":[`...)
	for i := range records {
		record := &records[i]
		if i > 0 {
			out = append(out, ',')
		}
		if record.Err == nil {
			out = strconv.AppendInt(append(out, `{"partition":`...), int64(record.Partition), 10)
			out = strconv.AppendInt(append(out, `,"offset":`...), record.Offset, 10)
			out = append(out, `,"error_code":null,"error":null}`...)
			continue
		}
		e := *wire.ErrorOf(record.Err)
		switch e.Code {
		case wire.Unauthenticated, wire.Unauthorized:
			status = e.Status()
		case wire.KafkaRetriable:
		default:
			e.Code = wire.KafkaError
		}
		out = fmt.Appendf(out, `{"partition":null,"offset":null,"error_code":%d,"error":`, e.Code)
		out = append(tree.AppendQuote(out, strings.ToValidUTF8(e.Message, "?")), '}')
	}
	out = keys.appendID(append(out, `],"key_schema_id":`...))
	out = values.appendID(append(out, `,"value_schema_id":`...))
	return status, append(out, '}')
}
