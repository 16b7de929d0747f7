package tenancy

import (
	"encoding/binary"
	"errors"
	"maps"
	"slices"
)

// Usage is what a tenant uses on one or more brokers.
type Usage struct {
	Bytes                    int64 // in the logs of the partitions that the brokers lead
	Cover                    int64 // identifies those partitions; see Measurement
	Connections              int64
	ProduceRate, ConsumeRate int64 // bytes per second
}

func (u *Usage) fields() [5]*int64 {
	return [...]*int64{&u.Bytes, &u.Cover, &u.Connections, &u.ProduceRate, &u.ConsumeRate}
}

// Plus returns the sum of two usages.
func (u Usage) Plus(o Usage) Usage {
	return Usage{u.Bytes + o.Bytes, u.Cover + o.Cover, u.Connections + o.Connections, u.ProduceRate + o.ProduceRate, u.ConsumeRate + o.ConsumeRate}
}

// Report holds usages by tenant name.
type Report map[string]Usage

// Add adds the usages of another report.
func (r Report) Add(o Report) {
	for name, u := range o { //det:ok each entry is independent
		r[name] = r[name].Plus(u)
	}
}

// Encode returns the wire form of a report, which is never empty: the number of tenants, and for
// each the length of its name, the name and the fields of its usage. All numbers are unsigned varints.
func (r Report) Encode() []byte {
	b := binary.AppendUvarint(nil, uint64(len(r)))
	for _, name := range slices.Sorted(maps.Keys(r)) {
		b = append(binary.AppendUvarint(b, uint64(len(name))), name...)
		u := r[name]
		for _, field := range u.fields() {
			b = binary.AppendUvarint(b, uint64(*field))
		}
	}
	return b
}

var errMalformedReport = errors.New("malformed tenant usage report")

// usageMax is the largest value in a report. Sums over all brokers cannot overflow.
const usageMax = 1 << 53

// DecodeReport decodes the result of Encode.
func DecodeReport(b []byte) (Report, error) {
	failed := false
	next := func(most uint64) uint64 {
		v, n := binary.Uvarint(b)
		if failed = failed || n <= 0 || v > most; failed {
			return 0
		}
		b = b[n:]
		return v
	}
	r := Report{}
	for range next(uint64(len(b))) {
		n := next(uint64(len(b)))
		if failed || n > uint64(len(b)) {
			return nil, errMalformedReport
		}
		name := string(b[:n])
		b = b[n:]
		var u Usage
		for _, field := range u.fields() {
			*field = int64(next(usageMax))
		}
		r[name] = u
	}
	if failed || len(b) > 0 {
		return nil, errMalformedReport
	}
	return r, nil
}
