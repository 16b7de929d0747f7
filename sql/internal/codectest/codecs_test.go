package codectest

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/moldau/moldau/connect/convert"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/serde"
	"github.com/moldau/moldau/sql/internal/format"
	"github.com/moldau/moldau/sql/internal/row"
	"github.com/moldau/moldau/sql/internal/types"
)

// header is the Schema Registry's framing for the schema with the id 1.
const header = "\x00\x00\x00\x00\x01"

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// codecs holds the three implementations for one schema.
type codecs struct {
	serde   *serde.Codec
	connect convert.Converter
	columns []types.Column
	decoder format.Decoder
	encoder format.Encoder
}

// registry responds to every request with one schema, without a network.
type registry format.Schema

func (r registry) RoundTrip(*http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	err := json.NewEncoder(w).Encode(map[string]any{"id": r.ID, "version": 1, "schemaType": r.Type, "schema": r.Text})
	return w.Result(), err
}

func newCodecs(name format.Name, text string) *codecs {
	s := format.Schema{ID: 1, Type: string(name), Text: text}
	target := format.Target{Topic: "t", Registry: format.NewMemoryRegistry()}
	must(target.Registry.Register("t-value", s))
	var err error
	target.Columns, target.Spec, err = format.Infer(format.Spec{Name: name, SchemaID: s.ID}, s, false)
	config := map[string]string{"schema.registry.url": "http://127.0.0.1", "auto.register.schemas": "false"}
	options := convert.Options{HTTP: &http.Client{Transport: registry(s)}}
	return &codecs{
		serde:   must(serde.NewCodec(must(s.Parse()))),
		connect: must(convert.New(strings.ToLower(s.Type), config, options)),
		columns: must(target.Columns, err), decoder: must(target.NewDecoder(nil)), encoder: must(target.NewEncoder()),
	}
}

// The following methods decode a payload and encode the value again. The scalars are the decoded
// values and map keys that are not null, in a form that Connect and SQL share.

func (c *codecs) throughSerde(payload []byte) ([]byte, error) {
	text, err := c.serde.ToJSON(payload)
	if err != nil {
		return nil, err
	}
	return c.serde.FromJSON(text)
}

func (c *codecs) throughConnect(ctx context.Context, payload []byte) (again []byte, scalars string, err error) {
	data, err := c.connect.Read(ctx, "t", append([]byte(header), payload...))
	if err != nil {
		return nil, "", err
	}
	again, err = c.connect.Write(ctx, "t", data)
	return bytes.TrimPrefix(again, []byte(header)), connectScalars(data.Value), err
}

func (c *codecs) throughSQL(payload []byte) (again []byte, scalars string, err error) {
	r := make(row.Row, len(c.columns))
	if _, err := c.decoder.Decode(append([]byte(header), payload...), r); err != nil {
		return nil, "", err
	}
	for i, column := range c.columns {
		scalars += sqlScalars(r[i], column.Type)
	}
	again, err = c.encoder.Append(nil, r)
	return bytes.TrimPrefix(again, []byte(header)), scalars, err
}

func connectScalars(value any) (text string) {
	switch v := value.(type) {
	case nil:
	case *sdk.Struct:
		return connectScalars(v.Values)
	case []any:
		for _, element := range v {
			text += connectScalars(element)
		}
	case map[string]any:
		for _, key := range sdk.SortedKeys(v) {
			text += connectScalars(key) + connectScalars(v[key])
		}
	case time.Time:
		return connectScalars(v.UnixMilli())
	case float32:
		return connectScalars(float64(v))
	default:
		return strconv.Quote(fmt.Sprint(v))
	}
	return text
}

func sqlScalars(v row.Value, t *types.Type) string { return connectScalars(plain(v, t)) }

// plain converts a SQL value to the Go types that connectScalars accepts.
func plain(v row.Value, t *types.Type) any {
	if v.IsNull() {
		return nil
	}
	switch t.Kind {
	case types.KindStruct, types.KindArray:
		var list []any
		for i, element := range v.Elems() {
			inner := t.Elem
			if t.Kind == types.KindStruct {
				inner = t.Fields[i].Type
			}
			list = append(list, plain(element, inner))
		}
		return list
	case types.KindMap:
		entries := map[string]any{}
		for pair := range slices.Chunk(v.Elems(), 2) {
			entries[pair[0].Str()] = plain(pair[1], t.Elem)
		}
		return entries
	case types.KindBoolean:
		return v.Bool()
	case types.KindDouble:
		return v.Double()
	case types.KindString:
		return v.Str()
	case types.KindBytes:
		return v.Bytes()
	case types.KindDecimal:
		return string(row.AppendDecimal(nil, v, t.Scale))
	case types.KindDate:
		return v.Int() * row.MillisPerDay
	}
	return v.Int()
}
