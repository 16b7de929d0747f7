package s3

import (
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/moldau/moldau/connect/sdk"
)

// aivenKeys returns the properties that describe objects in Aiven's connector. If any of them is
// set, objects get Aiven's names and contents.
func aivenKeys() []sdk.Key {
	const group = "Aiven's layout"
	return []sdk.Key{
		{Name: "format.output.type", Default: "csv", OneOf: []string{"csv", "jsonl", "json", "parquet"}, Group: group, Doc: "The object format: csv (comma-separated fields), jsonl (one JSON object per line), json (an array of objects) or parquet (values only)."},
		{Name: "format.output.fields", Type: sdk.List, Default: "value", Check: areFields, Group: group, Doc: "The record fields to write: key, value, offset, timestamp, headers."},
		{Name: "format.output.envelope", Type: sdk.Bool, Default: "true", Group: group, Doc: "Whether to wrap a single field in an object, under the field's name."},
		{Name: "format.output.fields.value.encoding", Default: "base64", OneOf: []string{"base64", "none"}, Group: group, Doc: "The encoding of the value in the csv format."},
		{Name: "file.name.template", Check: func(v string) error { _, err := parseTemplate(v); return err }, Group: group, Doc: "The template for object names. The default is {{topic}}-{{partition}}-{{start_offset}}. With timestamp variables such as {{timestamp:unit=yyyy}}, records may be duplicated after a crash."},
		{Name: "file.name.prefix", Also: []string{"aws.s3.prefix"}, Check: func(v string) error { _, err := parseParts(v); return err }, Group: group, Doc: "The prefix for object names."},
	}
}

func isAivens(c *sdk.Config) bool {
	return slices.ContainsFunc(aivenKeys(), func(k sdk.Key) bool { return c.Given(k.Name) })
}

// aivenProblems reports incompatible properties.
func aivenProblems(c *sdk.Config) (wrong []sdk.Problem) {
	if !isAivens(c) {
		return nil
	}
	for _, key := range []string{"format.class", "partitioner.class", "topics.dir"} {
		if c.Given(key) {
			wrong = append(wrong, sdk.Problem{Key: key, Text: "this property belongs to Confluent's layout and cannot be combined with Aiven's format.output.* and file.name.* properties"})
		}
	}
	fields, envelope := c.List("format.output.fields"), c.Bool("format.output.envelope")
	switch {
	case !envelope && len(fields) != 1:
		wrong = append(wrong, sdk.Problem{Key: "format.output.envelope", Text: "without an envelope, format.output.fields must name exactly one field"})
	case c.Lower("format.output.type") == "parquet" && (envelope || fields[0] != "value"):
		wrong = append(wrong, sdk.Problem{Key: "format.output.type", Text: "parquet is supported for values only: set format.output.envelope=false and format.output.fields=value"})
	}
	return wrong
}

func areFields(list string) error {
	for name := range strings.SplitSeq(list, ",") {
		if !slices.Contains([]string{"key", "value", "offset", "timestamp", "headers"}, strings.TrimSpace(name)) {
			return fmt.Errorf("%q is not one of key, value, offset, timestamp, headers", name)
		}
	}
	return nil
}

// template is a parsed template for object names.
type template []func(r *sdk.Record, offset int64, now time.Time) string

var variable = regexp.MustCompile(`\{\{([^}]*)\}\}`)

// parseTemplate parses a name template. It requires all variables that make a name unique, because
// objects would otherwise overwrite each other.
func parseTemplate(text string) (template, error) {
	if text == "" {
		return nil, nil
	}
	t, err := parseParts(text)
	for _, name := range []string{"topic", "partition", "start_offset"} {
		if err == nil && !strings.Contains(strings.ReplaceAll(text, " ", ""), "{{"+name) {
			err = fmt.Errorf("must contain {{%s}}, or objects would overwrite each other", name)
		}
	}
	return t, err
}

func parseParts(text string) (t template, err error) {
	for {
		m := variable.FindStringSubmatchIndex(text)
		if m == nil {
			return append(t, func(*sdk.Record, int64, time.Time) string { return text }), nil
		}
		before, name := text[:m[0]], strings.ReplaceAll(text[m[2]:m[3]], " ", "")
		var part func(r *sdk.Record, offset int64, now time.Time) string
		unit, _ := strings.CutPrefix(name, "timestamp:unit=")
		switch layout := map[string]string{"yyyy": "2006", "YYYY": "2006", "MM": "01", "dd": "02", "HH": "15"}[unit]; strings.TrimSuffix(name, ":padding=false") {
		case "topic":
			part = func(r *sdk.Record, _ int64, _ time.Time) string { return r.Topic }
		case "partition":
			part = func(r *sdk.Record, _ int64, _ time.Time) string { return strconv.Itoa(int(r.From.Partition)) }
		case "partition:padding=true":
			part = func(r *sdk.Record, _ int64, _ time.Time) string { return fmt.Sprintf("%010d", r.From.Partition) }
		case "start_offset":
			part = func(_ *sdk.Record, offset int64, _ time.Time) string { return strconv.FormatInt(offset, 10) }
		case "start_offset:padding=true":
			part = func(_ *sdk.Record, offset int64, _ time.Time) string { return fmt.Sprintf("%020d", offset) }
		default:
			if layout == "" || unit == name {
				return nil, fmt.Errorf("{{%s}} is not supported: use topic, partition, start_offset, or timestamp:unit= with yyyy, MM, dd or HH", name)
			}
			part = func(_ *sdk.Record, _ int64, now time.Time) string { return now.Format(layout) }
		}
		t, text = append(t, func(*sdk.Record, int64, time.Time) string { return before }, part), text[m[1]:]
	}
}

// name returns the name of the object that contains r and starts at offset.
func (t template) name(r *sdk.Record, offset int64, now time.Time) string {
	var b strings.Builder
	for _, part := range t {
		b.WriteString(part(r, offset, now))
	}
	return b.String()
}

// aivenTemplate returns the name template of a validated configuration.
func aivenTemplate(c *sdk.Config, extension string) (template, error) {
	text := c.Text("file.name.template")
	if text == "" {
		text = "{{topic}}-{{partition}}-{{start_offset}}" + extension
	}
	return parseTemplate(c.Text("file.name.prefix") + text)
}

// aivenFormat returns the format that writes the selected record fields.
func aivenFormat(c *sdk.Config, v vendor) *format {
	kind, fields := c.Lower("format.output.type"), c.List("format.output.fields")
	compressed := v.aivenCompresses && !c.Given(v.compressionKey) || c.Lower(v.compressionKey) == "gzip"
	if kind == "parquet" {
		codec, extension := "none", ""
		if compressed {
			codec, extension = "gzip", ".gz"
		}
		f := parquetFormat(codec, c.Number(v.partSizeKey))
		f.extension = extension
		return f
	}
	f := &format{line: jsonLine(fields, c.Bool("format.output.envelope"))}
	if kind == "csv" {
		f.line = csvLine(fields, c.Lower("format.output.fields.value.encoding") == "base64")
	}
	if compressed {
		f.extension = ".gz"
	}
	f.open = func(to io.Writer, _ string, _ *sdk.Schema) (encoder, error) {
		l := newLines(to, compressed, asBytes)
		l.array = kind == "json"
		return l, nil
	}
	return f
}

func jsonLine(fields []string, envelope bool) func(r *sdk.Record) ([]byte, error) {
	return func(r *sdk.Record) (line []byte, err error) {
		for i, name := range fields {
			if envelope {
				line = append(sdk.AppendQuoted(append(line, "{,"[min(i, 1)]), name), ':')
			}
			if line, err = (sdk.JSON{}).Append(line, jsonField(r, name)); err != nil {
				return nil, fmt.Errorf("the %s: %w", name, err)
			}
		}
		if envelope {
			line = append(line, '}')
		}
		return line, nil
	}
}

func jsonField(r *sdk.Record, name string) sdk.Data {
	switch name {
	case "key":
		return r.Key
	case "offset":
		return sdk.Data{Value: r.Offset}
	case "timestamp":
		layout := "2006-01-02T15:04:05.000Z"
		if r.Time.Nanosecond() == 0 {
			layout = time.RFC3339
		}
		return sdk.Data{Value: r.Time.UTC().Format(layout)}
	case "headers":
		all := []any{}
		for _, h := range r.Headers {
			all = append(all, map[string]any{"key": h.Name, "value": h.Value})
		}
		return sdk.Data{Value: all}
	}
	return r.Value
}

func csvLine(fields []string, encoded bool) func(r *sdk.Record) ([]byte, error) {
	return func(r *sdk.Record) (line []byte, err error) {
		add := func(d sdk.Data, encoded bool) {
			b, wrong := asBytes(d)
			if wrong != nil {
				err = errors.New("format.output.type=csv requires bytes or strings: use the bytes converter or format.output.type=jsonl")
			}
			if encoded {
				b = base64.StdEncoding.AppendEncode(nil, b)
			}
			line = append(line, b...)
		}
		for i, name := range fields {
			if i > 0 {
				line = append(line, ',')
			}
			switch name {
			case "key":
				add(r.Key, true)
			case "value":
				add(r.Value, encoded)
			case "offset":
				line = strconv.AppendInt(line, r.Offset, 10)
			case "timestamp":
				line = strconv.AppendInt(line, r.Time.UnixMilli(), 10)
			case "headers":
				for _, h := range r.Headers {
					add(sdk.Data{Value: h.Name}, true)
					line = append(line, ':')
					add(h.Data, true)
					line = append(line, ';')
				}
			}
		}
		return line, err
	}
}
