package consume

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/cmd/internal/cli/schema"
	"github.com/moldau/moldau/console/records"
	"github.com/moldau/moldau/internal/client/clikit"
	"github.com/moldau/moldau/serde"
)

// errFiltered reports that a record was not printed, because it does not match --filter.
var errFiltered = errors.New("the record does not match the filter")

// output decodes, filters and prints records.
type output struct {
	app      *clikit.App
	format   recordFormat
	filter   records.Filter // nil to print all records
	decoders []schema.Decoder
	// hintsSchema is true until the user knows that the records need --schema.
	hintsSchema bool
	line        []byte
}

func newOutput(a *clikit.App, format, filter string) (o *output, err error) {
	o = &output{app: a, hintsSchema: a.OutputIsTerminal()}
	o.filter, err = records.ParseFilter(filter, time.Local)
	if err != nil {
		return nil, fmt.Errorf("invalid value for --filter: %w", err)
	}
	o.format, err = parseFormat(cmp.Or(format, `%v\n`))
	return o, err
}

// print is a printer. It may return errFiltered.
func (o *output) print(w io.Writer, r *kgo.Record) error {
	key, value := r.Key, r.Value
	for _, decode := range o.decoders {
		if err := decode(r); err != nil {
			return err
		}
	}
	if o.hintsSchema && hasSchemaID(r) {
		o.hintsSchema = false
		fmt.Fprintf(o.app.Err, "moldau: the values of topic %s seem to have a schema: add --schema to decode them\n", r.Topic)
	}
	err := o.checkFilter(r)
	if err != nil {
		return err
	}
	o.line = o.line[:0]
	switch {
	case o.app.JSON() && len(o.decoders) > 0:
		o.line = append(appendDecodedRecord(o.line, r, key, value), "}\n"...)
	case o.app.JSON():
		o.line = append(appendRecord(o.line, r, appendRaw), "}\n"...)
	default:
		for _, part := range o.format {
			o.line = part(o.line, r)
		}
	}
	_, err = w.Write(o.line)
	return err
}

// checkFilter returns errFiltered if a record does not match, and another error if that is unknown.
func (o *output) checkFilter(r *kgo.Record) error {
	if o.filter == nil {
		return nil
	}
	matches, doubt := o.filter.Match(&records.Record{
		Key: r.Key, Value: r.Value, Headers: r.Headers,
		Partition: r.Partition, Offset: r.Offset, Timestamp: r.Timestamp.UnixMilli(),
	})
	switch {
	case matches:
		return nil
	case doubt == "":
		return errFiltered
	case hasSchemaID(r):
		doubt += "; add --schema to decode it"
	}
	return records.UndecidedError{
		Doubt: fmt.Sprintf("topic %s, partition %d, offset %d: %s", r.Topic, r.Partition, r.Offset, doubt),
	}
}

// hasSchemaID reports whether a value starts like one that a Schema Registry serializer has written.
func hasSchemaID(r *kgo.Record) bool {
	id, _, err := serde.Split(r.Value, nil)
	return err == nil && id != serde.ID{} // small integers start with zeros too
}

// unlessRestorable returns the stored bytes of a key or a value, or nil if moldau produce restores them
// from their decoded JSON.
func unlessRestorable(stored, decoded []byte) *[]byte {
	var compact bytes.Buffer
	switch {
	case stored == nil:
		return nil
	case !bytes.Equal(stored, decoded):
	case json.Compact(&compact, stored) != nil: // printed as a string or in Base64
		return nil
	case bytes.Equal(compact.Bytes(), stored) && !bytes.ContainsAny(stored[:1], `"n`) && !bytes.HasPrefix(stored, []byte(`{"base64":`)):
		return nil
	}
	return &stored
}
