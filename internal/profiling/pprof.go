package profiling

import (
	"errors"
	"io"
	"maps"
	"slices"
	"time"

	"github.com/google/pprof/profile"

	"github.com/moldau/moldau/internal/protocol/healthapi"
)

// valueIndex is the position of the nanoseconds in a CPU sample, and of the allocated bytes in a heap sample.
const valueIndex = 1

var errMalformed = errors.New("malformed profile")

// sample is a stack of a profile. Its slices are valid only during the call that receives it.
type sample struct {
	functions []string // outermost first
	labels    []string // alternating names and values
	value     int64
}

// readSamples calls each with the samples of a compressed CPU or heap profile that have a positive value.
func readSamples(compressed []byte, each func(sample)) error {
	parsed, err := profile.ParseData(compressed)
	if err != nil {
		return err
	}
	var s sample
	for _, one := range parsed.Sample {
		if len(one.Value) <= valueIndex || one.Value[valueIndex] <= 0 {
			continue
		}
		s = sample{functions: s.functions[:0], labels: s.labels[:0], value: one.Value[valueIndex]}
		for _, location := range slices.Backward(one.Location) {
			for _, line := range slices.Backward(location.Line) {
				s.functions = append(s.functions, line.Function.Name)
			}
		}
		for _, name := range slices.Sorted(maps.Keys(one.Label)) {
			s.labels = append(s.labels, name, one.Label[name][0])
		}
		each(s)
	}
	return nil
}

// WritePprof writes a profile in the format of `go tool pprof`. It has functions, but no line numbers.
func WritePprof(w io.Writer, p *healthapi.Profile) error {
	amount := &profile.ValueType{Type: "cpu", Unit: "nanoseconds"}
	if p.Kind == healthapi.AllocationProfile {
		amount = &profile.ValueType{Type: "alloc_space", Unit: "bytes"}
	}
	out := profile.Profile{
		// As in Go's profiles, the amount is the second value. The history does not keep the counts.
		SampleType:    []*profile.ValueType{{Type: "stacks", Unit: "count"}, amount},
		TimeNanos:     p.FromMs * int64(time.Millisecond),
		DurationNanos: (p.ToMs - p.FromMs) * int64(time.Millisecond),
	}
	for i, name := range p.Functions {
		id := uint64(i + 1)
		function := &profile.Function{ID: id, Name: name}
		out.Function = append(out.Function, function)
		out.Location = append(out.Location, &profile.Location{ID: id, Line: []profile.Line{{Function: function}}})
	}
	for _, stack := range p.Stacks {
		if stack.Labels < 0 || stack.Labels >= len(p.LabelSets) {
			return errMalformed
		}
		s := &profile.Sample{Value: []int64{1, stack.Value}, Label: map[string][]string{}}
		for _, frame := range slices.Backward(stack.Frames) {
			if frame < 0 || frame >= len(out.Location) {
				return errMalformed
			}
			s.Location = append(s.Location, out.Location[frame])
		}
		for name, value := range p.LabelSets[stack.Labels] {
			s.Label[name] = []string{value}
		}
		out.Sample = append(out.Sample, s)
	}
	return out.Write(w)
}
