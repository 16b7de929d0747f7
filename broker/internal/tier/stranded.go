package tier

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/moldau/moldau/broker/batch"
	"github.com/moldau/moldau/broker/internal/tier/format"
	"github.com/moldau/moldau/internal/protocol/storeapi"
)

// The objects of lost commits can have records for which the partition has no place, because the
// surviving log ended below them and may have reused their offsets. A rebuild makes those objects
// garbage, so it first copies such records to names that only the topic's deletion removes (ADR 0083).

// findStranded finds those records. end is the end of the next root.
func (v *survey) findStranded(end int64) error {
	root := v.state.Root
	for _, s := range v.later {
		if root.Sequence == root.Generation && s.start < root.Start { // the start of an earlier tiering was lost
			v.stranded = append(v.stranded, source{start: s.start, end: min(s.end, root.Start), name: s.name})
		}
		from, err := v.firstMissing(s, max(s.start, end, root.Start))
		if err != nil {
			return err
		}
		if from < s.end {
			v.stranded = append(v.stranded, source{start: from, end: s.end, name: s.name})
		}
	}
	return nil
}

// firstMissing returns the offset at which an object and the leader's log begin to differ, searching
// from the given offset. It compares the batches, because an older copy of the metadata reuses leader epochs.
func (v *survey) firstMissing(s source, from int64) (int64, error) {
	st := v.state
	if !st.Leading || from < st.LocalStart || from >= min(s.end, st.LEO) {
		return from, nil
	}
	var local []byte
	err := v.withBatches(s.name, from, s.end, func(stored []byte) error {
		for len(stored) > 0 && from < st.LEO {
			want, _, rest, err := batch.Next(stored)
			if err == nil && len(local) == 0 {
				local, err = v.addChunk(new(format.Builder), from, st.LEO, int(v.s.tuning.ChunkBytes), true)
			}
			if err != nil || len(local) == 0 {
				return err
			}
			got, _, after, err := batch.Next(local)
			if err != nil || !sameBatch(want, got) {
				return err
			}
			from, stored, local = want.NextOffset(), rest, after
		}
		return nil
	})
	return from, err
}

// sameBatch compares the fields that a change of the encryption keeps.
func sameBatch(a, b batch.Header) bool {
	a.Length, a.CRC, a.Attributes = b.Length, b.CRC, b.Attributes
	return a == b
}

// withBatches calls use with the batches of an object that have offsets in [from, to).
func (v *survey) withBatches(n format.Name, from, to int64, use func([]byte) error) error {
	if !v.s.takeLargeSlot() {
		return errOutdated
	}
	defer func() { <-v.s.largeUploads }()
	data, c, err := v.s.catalog.Whole(v.state.Root, n.String(), v.sizes[n.String()])
	if err != nil {
		return err
	}
	last := c.Index.Chunks[len(c.Index.Chunks)-1]
	within, err := batchesIn(data[:int64(last.Position)+int64(last.Bytes)], from, to)
	if err != nil {
		return err
	}
	return use(within)
}

// asidePrefix returns the prefix of the copies.
func (v *survey) asidePrefix() string { return v.s.catalog.FullName(v.state.Root, "set-aside/") }

// setAside copies the stranded records as segments. A repetition writes the same names.
func (v *survey) setAside() error {
	for _, s := range v.stranded {
		name := fmt.Sprintf("%s%s/%020d.log", v.asidePrefix(), strings.TrimSuffix(s.name.String(), "."+string(format.KindData)), s.start)
		err := v.withBatches(s.name, s.start, s.end, func(batches []byte) error { return v.s.client.Put(name, batches) })
		if err != nil {
			return err
		}
	}
	return nil
}

func (v *survey) strandedRanges() (ranges []storeapi.Range) {
	for _, s := range slices.SortedFunc(slices.Values(v.stranded), func(a, b source) int { return cmp.Compare(a.start, b.start) }) {
		if last := len(ranges) - 1; last >= 0 && s.start <= ranges[last].To {
			ranges[last].To = max(ranges[last].To, s.end)
		} else {
			ranges = append(ranges, storeapi.Range{From: s.start, To: s.end})
		}
	}
	return ranges
}
