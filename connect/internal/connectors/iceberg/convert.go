package iceberg

import (
	"context"
	"fmt"
	"slices"
)

// convertKeysMax and convertBytesMax limit the equality deletes that one commit converts.
const convertKeysMax, convertBytesMax = 1_000_000, 32 << 20

// conversion is a compaction that replaces equality deletes with position deletes.
type conversion struct {
	inputs []*liveFile // in the order of their sequence numbers
	search *search
}

// planConversion returns the oldest equality deletes that have the same columns. They apply only to old
// data files, which can be merged before the next conversion.
func (inv *inventory) planConversion() (inputs []*liveFile) {
	var keys, bytes int64
	for _, f := range inv.of(equalityDeletes) {
		keys += f.rows
		bytes += f.bytes
		isFull := len(inputs) == compactFilesMax || keys > convertKeysMax || bytes > convertBytesMax
		if len(inputs) > 0 && (isFull || !slices.Equal(f.equalityIDs, inputs[0].equalityIDs)) {
			break
		}
		inputs = append(inputs, f)
	}
	return inputs
}

func (c *conversion) prepare(ctx context.Context, t *table, inv *inventory, s *staged) error {
	// An engine that is compacting the data files relies on the equality deletes. It must see a conflict.
	s.operation = operationOverwrite
	columns, err := keyColumnsOf(t.layout.schema, c.inputs[0].equalityIDs)
	if err != nil {
		return fmt.Errorf("cannot convert the equality deletes in %s: %w", c.inputs[0].path, err)
	}
	c.search = newSearch(columns, nil)
	keys := make([][]string, len(c.inputs))
	err = concurrently(len(c.inputs), func(i int) error {
		f := *c.inputs[i]
		f.constants = f.equalityIDs // a missing column must not be read as null
		add := func(_ int64, key []byte) { keys[i] = append(keys[i], string(key)) }
		return t.readKeys(ctx, &f, c.search.columns, add)
	})
	if err != nil {
		return err
	}
	for i, f := range c.inputs {
		sequences := c.search.everywhere
		if !f.isGlobal {
			if c.search.within[f.scope] == nil {
				c.search.within[f.scope] = map[string]int64{}
			}
			sequences = c.search.within[f.scope]
		}
		for _, key := range keys[i] {
			sequences[key] = f.sequence
		}
	}
	_, err = c.find(ctx, t, inv) // stage then reads only the files that are new
	return err
}

func (c *conversion) find(ctx context.Context, t *table, inv *inventory) (deletions, error) {
	newest := c.inputs[len(c.inputs)-1].sequence
	files := slices.DeleteFunc(inv.of(dataRows), func(f *liveFile) bool {
		return f.sequence >= newest || len(c.search.everywhere)+len(c.search.within[f.scope]) == 0
	})
	return t.find(ctx, inv, files, c.search)
}

func (c *conversion) stored() []string { return nil }

func (c *conversion) stage(ctx context.Context, t *table, inv *inventory, s *staged) error {
	s.removed = nil
	for _, planned := range c.inputs {
		f := inv.byPath[planned.path]
		if f == nil || f.sequence != planned.sequence || f.scope != planned.scope {
			return errOvertaken
		}
		s.removed = append(s.removed, f)
	}
	rows, err := c.find(ctx, t, inv)
	if err != nil {
		return err
	}
	return t.stagePositionDeletes(ctx, s, rows, inv.byPath)
}
