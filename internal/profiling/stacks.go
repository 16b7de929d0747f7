package profiling

import (
	"cmp"
	"encoding/binary"
	"maps"
	"slices"
	"strings"

	"github.com/moldau/moldau/internal/protocol/healthapi"
)

const (
	// functionsMax and functionBytesMax limit the table of function names.
	functionsMax     = 12_000
	functionBytesMax = 1 << 20
	// labelBytesMax limits the value of a label.
	labelBytesMax = 200
	// foldedDepth is the number of outer frames that a folded stack keeps.
	foldedDepth = 6

	// otherFunction stands for the frames that were folded, or whose names did not fit into the table.
	// otherID is its encoded number.
	otherFunction = "(other)"
	otherID       = "\x00\x00"
	idLen         = len(otherID)

	labelSeparator, labelsEnd = "\x01", "\x00"
)

// functions numbers the names of functions. The names come from the binary, so they never expire.
type functions struct {
	names []string
	ids   map[string]uint16
	bytes int
}

func newFunctions() *functions {
	return &functions{names: []string{otherFunction}, ids: map[string]uint16{}}
}

func (f *functions) id(name string) uint16 {
	id, known := f.ids[name]
	if !known && len(f.names) < functionsMax && f.bytes+len(name) <= functionBytesMax {
		id = uint16(len(f.names))
		f.names, f.ids[name] = append(f.names, name), id
		f.bytes += len(name)
	}
	return id
}

// stacks holds the amount of each call stack. A key has this form, with the outermost function first:
//
//	name 0x01 value 0x01 … 0x00 | function ID (2 bytes) | function ID …
type stacks map[string]int64

// read adds the samples of a profile in pprof's format.
func (s stacks) read(profile []byte, f *functions) error {
	var key []byte
	return readSamples(profile, func(one sample) {
		key = key[:0]
		for _, text := range one.labels {
			for _, b := range []byte(text[:min(len(text), labelBytesMax)]) {
				key = append(key, max(b, ' ')) // control characters would be taken for separators
			}
			key = append(key, labelSeparator...)
		}
		key = append(key, labelsEnd...)
		for _, name := range one.functions {
			key = binary.BigEndian.AppendUint16(key, f.id(name))
		}
		s[string(key)] += one.value
	})
}

// fold reduces s to at most limit stacks, and keeps the total. The lightest stacks first lose their
// inner frames, then all frames, and then their labels.
func (s stacks) fold(limit int) {
	steps := []func(labels, frames string) string{
		func(labels, frames string) string {
			if len(frames) > foldedDepth*idLen {
				frames = frames[:foldedDepth*idLen] + otherID
			}
			return labels + labelsEnd + frames
		},
		func(labels, _ string) string { return labels + labelsEnd + otherID },
		func(_, _ string) string { return labelsEnd + otherID },
	}
	for _, shorten := range steps {
		if len(s) <= limit {
			return
		}
		keys := slices.SortedFunc(maps.Keys(s), func(a, b string) int { return cmp.Or(cmp.Compare(s[b], s[a]), strings.Compare(a, b)) })
		for _, key := range keys[limit*3/4:] {
			value := s[key]
			delete(s, key)
			labels, frames, _ := strings.Cut(key, labelsEnd)
			s[shorten(labels, frames)] += value
		}
	}
}

// pack returns the stacks in sorted order. Each is stored as four parts: the length of the prefix that
// it shares with its predecessor, the length of the rest, the rest, and the amount.
func (s stacks) pack() []byte {
	var packed []byte
	previous := ""
	for _, key := range slices.Sorted(maps.Keys(s)) {
		shared := 0
		for shared < min(len(key), len(previous)) && key[shared] == previous[shared] {
			shared++
		}
		packed = binary.AppendUvarint(packed, uint64(shared))
		packed = binary.AppendUvarint(packed, uint64(len(key)-shared))
		packed = append(packed, key[shared:]...)
		packed = binary.AppendUvarint(packed, uint64(s[key]))
		previous = key
	}
	return slices.Clone(packed) // without spare capacity
}

// unpack adds the result of pack.
func (s stacks) unpack(packed []byte) {
	next := func() uint64 {
		value, length := binary.Uvarint(packed)
		packed = packed[length:]
		return value
	}
	var key []byte
	for len(packed) > 0 {
		shared := next()
		rest := next()
		key, packed = append(key[:shared], packed[:rest]...), packed[rest:]
		s[string(key)] += int64(next())
	}
}

// export fills in the stacks of a profile. names is the table of functions.
func (s stacks) export(p *healthapi.Profile, names []string) {
	p.Functions, p.LabelSets, p.Stacks = []string{}, []map[string]string{}, []healthapi.Stack{}
	indexes := map[uint16]int{}
	previousLabels := labelsEnd
	for _, key := range slices.Sorted(maps.Keys(s)) {
		labels, frames, _ := strings.Cut(key, labelsEnd)
		if labels != previousLabels {
			set := map[string]string{}
			for texts := strings.Split(labels, labelSeparator); len(texts) >= 2; texts = texts[2:] {
				set[texts[0]] = texts[1]
			}
			p.LabelSets, previousLabels = append(p.LabelSets, set), labels
		}
		stack := healthapi.Stack{Frames: make([]int, 0, len(frames)/idLen), Labels: len(p.LabelSets) - 1, Value: s[key]}
		for ; frames != ""; frames = frames[idLen:] {
			id := binary.BigEndian.Uint16([]byte(frames[:idLen]))
			if _, known := indexes[id]; !known {
				indexes[id] = len(p.Functions)
				p.Functions = append(p.Functions, names[id])
			}
			stack.Frames = append(stack.Frames, indexes[id])
		}
		p.Stacks = append(p.Stacks, stack)
	}
}
