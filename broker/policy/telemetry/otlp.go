package telemetry

import (
	"errors"
	"math"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"
)

// This file decodes OpenTelemetry's MetricsData message. Clients send only gauges and sums, so
// the other kinds of metrics are skipped.

// Point is one value of a client's metric.
type Point struct {
	Name       string
	Attributes []Attribute // sorted by key; the keys are distinct
	Value      float64
	// Counter is set for a sum that only increases. Delta is set if Value is the change since the
	// previous push.
	Counter, Delta bool
}

// Attribute is a key and its value. The key is a valid Prometheus label name.
type Attribute struct{ Key, Value string }

// Limits on one push. Clients send a few hundred points with short names.
const (
	pointsMax     = 10_000
	attributesMax = 16
	textBytesMax  = 300
)

// Field numbers of the OpenTelemetry messages.
const (
	dataResources, resourceScopes, scopeMetrics        = 1, 2, 2
	metricName, metricGauge, metricSum                 = 1, 5, 7
	seriesPoints, sumTemporality, sumMonotonic         = 1, 2, 3
	pointDouble, pointInt, pointAttributes             = 4, 6, 7
	attributeKey, attributeValue                       = 1, 2
	valueString, valueBool, valueInt, temporalityDelta = 1, 2, 3, 1
)

var errTooMany = errors.New("too many points or attributes, or a name that is too long")

// field is a field of a protobuf message. The value is in bytes or, for a scalar, in bits.
type field struct {
	number protowire.Number
	bytes  []byte
	bits   uint64
}

// decoder remembers the first error, after which it yields no more fields.
type decoder struct {
	err    error
	points []Point
}

// fields returns an iterator over the fields of a message.
func (d *decoder) fields(message []byte) func(yield func(field) bool) {
	return func(yield func(field) bool) {
		for b := message; len(b) > 0 && d.err == nil; {
			number, kind, n := protowire.ConsumeField(b)
			if d.err = protowire.ParseError(n); d.err != nil {
				return
			}
			_, _, tag := protowire.ConsumeTag(b)
			f := field{number: number}
			switch value := b[tag:n]; kind {
			case protowire.BytesType:
				f.bytes, _ = protowire.ConsumeBytes(value)
			case protowire.VarintType:
				f.bits, _ = protowire.ConsumeVarint(value)
			case protowire.Fixed64Type:
				f.bits, _ = protowire.ConsumeFixed64(value)
			}
			if b = b[n:]; !yield(f) {
				return
			}
		}
	}
}

// each calls visit with every occurrence of a message field.
func (d *decoder) each(message []byte, number protowire.Number, visit func([]byte)) {
	for f := range d.fields(message) {
		if f.number == number {
			visit(f.bytes)
		}
	}
}

func (d *decoder) text(b []byte) string {
	if len(b) > textBytesMax {
		d.err = errTooMany
		return ""
	}
	return strings.ToValidUTF8(string(b), "?")
}

// Decode returns the points of an encoded MetricsData message.
func Decode(data []byte) ([]Point, error) {
	var d decoder
	d.each(data, dataResources, func(resource []byte) {
		d.each(resource, resourceScopes, func(scope []byte) { d.each(scope, scopeMetrics, d.metric) })
	})
	return d.points, d.err
}

func (d *decoder) metric(message []byte) {
	var template Point
	var series []byte
	for f := range d.fields(message) {
		switch f.number {
		case metricName:
			template.Name = d.text(f.bytes)
		case metricGauge, metricSum:
			series = f.bytes
		}
	}
	for f := range d.fields(series) { // a gauge has neither field
		switch f.number {
		case sumTemporality:
			template.Delta = f.bits == temporalityDelta
		case sumMonotonic:
			template.Counter = f.bits != 0
		}
	}
	d.each(series, seriesPoints, func(point []byte) { d.point(template, point) })
}

func (d *decoder) point(p Point, message []byte) {
	for f := range d.fields(message) {
		switch f.number {
		case pointDouble:
			p.Value = math.Float64frombits(f.bits)
		case pointInt:
			p.Value = float64(int64(f.bits))
		case pointAttributes:
			if p.Attributes = append(p.Attributes, d.attribute(f.bytes)); len(p.Attributes) > attributesMax {
				d.err = errTooMany
			}
		}
	}
	slices.SortStableFunc(p.Attributes, func(a, b Attribute) int { return strings.Compare(a.Key, b.Key) })
	p.Attributes = slices.CompactFunc(p.Attributes, func(a, b Attribute) bool { return a.Key == b.Key })
	p.Attributes = slices.DeleteFunc(p.Attributes, func(a Attribute) bool { return a.Value == "" }) // Prometheus ignores such labels
	if d.points = append(d.points, p); len(d.points) > pointsMax {
		d.err = errTooMany
	}
}

func (d *decoder) attribute(message []byte) (a Attribute) {
	d.each(message, attributeKey, func(key []byte) { a.Key = d.text(key) })
	a.Key = labelName(a.Key)
	d.each(message, attributeValue, func(value []byte) {
		for f := range d.fields(value) {
			switch f.number {
			case valueString:
				a.Value = d.text(f.bytes)
			case valueBool:
				a.Value = strconv.FormatBool(f.bits != 0)
			case valueInt:
				a.Value = strconv.FormatInt(int64(f.bits), 10)
			}
		}
	})
	return a
}

// The labels that identify a point's metric and client. Attributes cannot replace them.
const (
	LabelMetric    = "metric"
	LabelClientID  = "client_id"
	LabelInstance  = "client_instance_id"
	LabelPrincipal = "principal"
)

// labelName converts an attribute's key to a Prometheus label name.
func labelName(key string) string {
	key = strings.Map(func(r rune) rune {
		if 'a' <= r && r <= 'z' || 'A' <= r && r <= 'Z' || '0' <= r && r <= '9' {
			return r
		}
		return '_'
	}, key)
	reserved := []string{LabelMetric, LabelClientID, LabelInstance, LabelPrincipal, "instance", "job"}
	if key == "" || key[0] == '_' || key[0] <= '9' || slices.Contains(reserved, key) {
		return "attribute_" + key
	}
	return key
}
