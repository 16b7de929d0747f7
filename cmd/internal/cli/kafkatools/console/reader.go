package console

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"regexp"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/clients"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/tool"
)

// An encoder converts the text of a key or a value.
type encoder func(text []byte) ([]byte, error)

// lineParser converts lines of the form HEADERS<tab>KEY<tab>VALUE to records. Headers and keys are
// present only if the properties enable them.
type lineParser struct {
	hasHeaders, hasKey, ignoreErrors                    bool
	keySeparator, headersDelimiter, headersKeySeparator []byte
	headersSeparator                                    *regexp.Regexp
	null                                                []byte  // the text that means null; nil if there is none
	key, value                                          encoder // nil for plain text
	number                                              int
}

func (v variant) newLineParser(ctx context.Context, c *tool.Call) (*lineParser, error) {
	p, err := loadVerbatim(c.String("reader-config"), readerProperty.values(c))
	if err != nil {
		return nil, err
	}
	l, err := newLineParser(p)
	if err != nil {
		return nil, err
	}
	if class := clients.ClassName(c.String("line-reader")); class != "" && class != "LineMessageReader" {
		if v = variantOf(class, "", "MessageReader"); v.script == "" {
			return nil, fmt.Errorf("the line reader %s is not supported, because it requires Java code", c.String("line-reader"))
		}
	}
	if v.script == "" {
		return l, nil
	}
	registry, err := openRegistry(p)
	if err == nil {
		l.value, err = registry.encoder(ctx, v.kind, c.String("topic"), "value")
	}
	if class := p["key.serializer"]; err == nil && l.hasKey && class != "" && variantOf(clients.ClassName(class), "Kafka", "Serializer").script == "" {
		l.key, err = serializer(class)
	} else if err == nil && l.hasKey {
		l.key, err = registry.encoder(ctx, v.kind, c.String("topic"), "key")
	}
	return l, err
}

// variantOf returns the schema type that a class name has between prefix and suffix, if any.
func variantOf(class, prefix, suffix string) variant {
	for _, v := range schemaVariants() {
		if class == prefix+v.class+suffix {
			return v
		}
	}
	return variant{}
}

func newLineParser(p tool.Properties) (*lineParser, error) {
	text := map[string]string{
		"key.separator": get(p, "key.separator", "\t"), "headers.delimiter": get(p, "headers.delimiter", "\t"),
		"headers.separator": get(p, "headers.separator", ","), "headers.key.separator": get(p, "headers.key.separator", ":"),
	}
	l := &lineParser{
		hasHeaders: isTrue(p, "parse.headers"), hasKey: isTrue(p, "parse.key"), ignoreErrors: isTrue(p, "ignore.error"),
		keySeparator: []byte(text["key.separator"]), headersDelimiter: []byte(text["headers.delimiter"]), headersKeySeparator: []byte(text["headers.key.separator"]),
	}
	pairs := [][2]string{{"headers.delimiter", "headers.separator"}, {"headers.delimiter", "headers.key.separator"}, {"headers.separator", "headers.key.separator"}}
	if marker, ok := p["null.marker"]; ok {
		text["null.marker"], l.null = marker, append([]byte{}, marker...)
		for _, name := range []string{"key.separator", "headers.separator", "headers.delimiter", "headers.key.separator"} {
			pairs = append(pairs, [2]string{"null.marker", name})
		}
	}
	for _, pair := range pairs {
		if text[pair[0]] == text[pair[1]] {
			return nil, fmt.Errorf("%s and %s may not be equal", pair[0], pair[1])
		}
	}
	var err error
	if l.headersSeparator, err = regexp.Compile(text["headers.separator"]); err != nil {
		return nil, fmt.Errorf("headers.separator must be a regular expression: %w", err)
	}
	return l, nil
}

// parse returns the record of the next line. The record refers to the line's bytes.
func (l *lineParser) parse(line []byte) (*kgo.Record, error) {
	l.number++
	r := &kgo.Record{}
	headers, rest, headersErr := l.cut(l.hasHeaders, line, line, l.headersDelimiter, "headers delimiter")
	key, value, keyErr := l.cut(l.hasKey, line, rest, l.keySeparator, "key separator")
	err := cmp.Or(headersErr, keyErr)
	if err == nil && l.nullable(headers) != nil {
		r.Headers, err = l.headers(string(headers))
	}
	if err == nil {
		r.Key, err = l.encode(l.key, key, "key")
	}
	if err == nil {
		r.Value, err = l.encode(l.value, value, "value")
	}
	return r, err
}

// cut splits an optional field off the rest of a line. A missing field is nil.
func (l *lineParser) cut(enabled bool, line, rest, separator []byte, name string) (field, after []byte, err error) {
	if field, after, found := bytes.Cut(rest, separator); enabled && found {
		return field, after, nil
	}
	if enabled && !l.ignoreErrors {
		err = tool.Failf("No %s found on line number %d: '%s'", name, l.number, line)
	}
	return nil, rest, err
}

func (l *lineParser) nullable(text []byte) []byte {
	if l.null != nil && bytes.Equal(text, l.null) {
		return nil
	}
	return text
}

func (l *lineParser) encode(e encoder, text []byte, field string) ([]byte, error) {
	if text = l.nullable(text); text == nil || e == nil {
		return text, nil
	}
	encoded, err := e(text)
	if err != nil {
		return nil, fmt.Errorf("cannot encode the %s on line number %d: %w", field, l.number, err)
	}
	return encoded, nil
}

func (l *lineParser) headers(text string) (headers []kgo.RecordHeader, err error) {
	pairs := l.headersSeparator.Split(text, -1)
	for text != "" && len(pairs) > 0 && pairs[len(pairs)-1] == "" {
		pairs = pairs[:len(pairs)-1] // as Java does
	}
	for _, pair := range pairs {
		key, value, found := bytes.Cut([]byte(pair), l.headersKeySeparator)
		switch {
		case !found && !l.ignoreErrors:
			return nil, tool.Failf("No header key separator found in pair '%s' on line number %d", pair, l.number)
		case found && l.nullable(key) == nil:
			return nil, tool.Failf("Header keys should not be equal to the null marker '%s' as they can't be null", l.null)
		}
		headers = append(headers, kgo.RecordHeader{Key: string(key), Value: l.nullable(value)})
	}
	return headers, nil
}
