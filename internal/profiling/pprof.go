package profiling

import (
	"bytes"
	"compress/gzip"
	"errors"
	"io"
	"maps"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/moldau/moldau/internal/protocol/healthapi"
)

// The field numbers of pprof's profile.proto. Its own library is not used, because that compiles
// regular expressions at the start of every command.
const (
	profileSampleType, profileSample, profileLocation, profileFunction, profileString = 1, 2, 4, 5, 6
	profileTime, profileDuration                                                      = 9, 10
	typeName, typeUnit                                                                = 1, 2
	sampleLocation, sampleValue, sampleLabel                                          = 1, 2, 3
	labelKey, labelText                                                               = 1, 2
	locationID, locationLine                                                          = 1, 4
	lineFunction                                                                      = 1
	functionID, functionName                                                          = 1, 2
)

// valueIndex is the position of the nanoseconds in a CPU sample, and of the allocated bytes in a heap sample.
const valueIndex = 1

var errMalformed = errors.New("malformed profile")

// decoder reads Protobuf messages, and remembers whether one was malformed.
type decoder struct{ err error }

// fields calls each with the fields of a message. data is nil for an integer.
func (d *decoder) fields(message []byte, each func(field protowire.Number, integer uint64, data []byte)) {
	for len(message) > 0 {
		field, kind, length := protowire.ConsumeField(message)
		if length < 0 {
			d.err = errMalformed
			return
		}
		_, _, tagLength := protowire.ConsumeTag(message)
		switch value := message[tagLength:length]; kind {
		case protowire.VarintType:
			integer, _ := protowire.ConsumeVarint(value)
			each(field, integer, nil)
		case protowire.BytesType:
			data, _ := protowire.ConsumeBytes(value)
			each(field, 0, data)
		}
		message = message[length:]
	}
}

// integer returns an integer field of a message, or 0.
func (d *decoder) integer(message []byte, wanted protowire.Number) (found uint64) {
	d.fields(message, func(field protowire.Number, integer uint64, _ []byte) {
		if field == wanted {
			found = integer
		}
	})
	return found
}

// repeated appends one element of a repeated field, or all elements if they are packed.
func (d *decoder) repeated(list []uint64, integer uint64, packed []byte) []uint64 {
	if packed == nil {
		return append(list, integer)
	}
	for len(packed) > 0 {
		integer, length := protowire.ConsumeVarint(packed)
		if length < 0 {
			d.err = errMalformed
			break
		}
		list, packed = append(list, integer), packed[length:]
	}
	return list
}

// sample is a stack of a profile. Its slices are valid only during the call that receives it.
type sample struct {
	functions []string // outermost first
	labels    []string // alternating names and values
	value     int64
}

// readSamples calls each with the samples of a compressed CPU or heap profile that have a positive value.
func readSamples(compressed []byte, each func(sample)) error {
	reader, err := gzip.NewReader(bytes.NewReader(compressed))
	if err != nil {
		return err
	}
	message, err := io.ReadAll(reader)
	if err != nil {
		return err
	}
	var d decoder
	var samples [][]byte
	texts := map[uint64]string{}
	names := map[uint64]uint64{}       // the index of each function's name
	locations := map[uint64][]uint64{} // the functions at each location, innermost first
	d.fields(message, func(field protowire.Number, _ uint64, data []byte) {
		switch field {
		case profileString:
			texts[uint64(len(texts))] = string(data)
		case profileSample:
			samples = append(samples, data)
		case profileFunction:
			names[d.integer(data, functionID)] = d.integer(data, functionName)
		case profileLocation:
			id := d.integer(data, locationID)
			d.fields(data, func(field protowire.Number, _ uint64, line []byte) {
				if field == locationLine {
					locations[id] = append(locations[id], d.integer(line, lineFunction))
				}
			})
		}
	})
	var s sample
	var stack, values []uint64
	for _, data := range samples {
		stack, values, s.functions, s.labels = stack[:0], values[:0], s.functions[:0], s.labels[:0]
		d.fields(data, func(field protowire.Number, integer uint64, data []byte) {
			switch field {
			case sampleLocation:
				stack = d.repeated(stack, integer, data)
			case sampleValue:
				values = d.repeated(values, integer, data)
			case sampleLabel:
				if text := d.integer(data, labelText); text != 0 { // a heap sample has its object size as a numeric label
					s.labels = append(s.labels, texts[d.integer(data, labelKey)], texts[text])
				}
			}
		})
		if len(values) <= valueIndex || int64(values[valueIndex]) <= 0 {
			continue
		}
		for _, location := range stack {
			for _, function := range locations[location] {
				s.functions = append(s.functions, texts[names[function]])
			}
		}
		slices.Reverse(s.functions)
		s.value = int64(values[valueIndex])
		each(s)
	}
	return d.err
}

// message builds a Protobuf message.
type message []byte

func (m message) integer(field protowire.Number, value int64) message {
	return protowire.AppendVarint(protowire.AppendTag(m, field, protowire.VarintType), uint64(value))
}

func (m message) bytes(field protowire.Number, data []byte) message {
	return protowire.AppendBytes(protowire.AppendTag(m, field, protowire.BytesType), data)
}

// WritePprof writes a profile in the format of `go tool pprof`. It has functions, but no line numbers.
func WritePprof(w io.Writer, p *healthapi.Profile) error {
	var out message
	indexes := map[string]int64{}
	text := func(s string) int64 {
		if _, known := indexes[s]; !known {
			indexes[s] = int64(len(indexes))
			out = out.bytes(profileString, []byte(s))
		}
		return indexes[s]
	}
	add := func(field protowire.Number, m message) { out = out.bytes(field, m) }
	text("")
	name, unit := "cpu", "nanoseconds"
	if p.Kind == healthapi.AllocationProfile {
		name, unit = "alloc_space", "bytes"
	}
	// As in Go's profiles, the amount is the second value. The history does not keep the counts.
	add(profileSampleType, message{}.integer(typeName, text("stacks")).integer(typeUnit, text("count")))
	add(profileSampleType, message{}.integer(typeName, text(name)).integer(typeUnit, text(unit)))
	for i, function := range p.Functions {
		id := int64(i + 1)
		add(profileFunction, message{}.integer(functionID, id).integer(functionName, text(function)))
		add(profileLocation, message{}.integer(locationID, id).bytes(locationLine, message{}.integer(lineFunction, id)))
	}
	for _, stack := range p.Stacks {
		if stack.Labels < 0 || stack.Labels >= len(p.LabelSets) {
			return errMalformed
		}
		m := message{}.integer(sampleValue, 1).integer(sampleValue, stack.Value)
		for _, frame := range slices.Backward(stack.Frames) {
			m = m.integer(sampleLocation, int64(frame+1))
		}
		labels := p.LabelSets[stack.Labels]
		for _, key := range slices.Sorted(maps.Keys(labels)) {
			m = m.bytes(sampleLabel, message{}.integer(labelKey, text(key)).integer(labelText, text(labels[key])))
		}
		add(profileSample, m)
	}
	const nanosPerMs = 1e6
	out = out.integer(profileTime, p.FromMs*nanosPerMs).integer(profileDuration, (p.ToMs-p.FromMs)*nanosPerMs)
	compressor := gzip.NewWriter(w)
	_, err := compressor.Write(out)
	return errors.Join(err, compressor.Close())
}
