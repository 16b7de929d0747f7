package iceberg

import (
	"cmp"
	"context"
	"slices"
)

// replacement holds the stored copy of the live rows of data files in one partition.
type replacement struct {
	inputs  []candidate
	omitted []bitmap // the rows of each input that were deleted before the copy
	*output
}

// unreadableError reports a data file that the sink cannot copy.
type unreadableError struct {
	path string
	error
}

// rewriting is a compaction that replaces data files, and merges position deletes.
type rewriting struct {
	sets         [][]candidate
	replacements []*replacement
}

func (r *rewriting) prepare(ctx context.Context, t *table, inv *inventory, s *staged) error {
	s.operation = operationReplace
	layouts := t.layouts(t.layout.schema.Fields, dataRows)
	var outputs []*output
	for _, set := range r.sets {
		l, err := layouts(set[0].spec)
		if err != nil {
			return err
		}
		p := &replacement{inputs: set, output: &output{table: t, layout: l, partition: set[0].partition}}
		r.replacements = append(r.replacements, p)
		if err := p.copyRows(ctx, inv); err != nil {
			return err
		}
		outputs = append(outputs, p.output)
	}
	var err error
	s.added, err = t.putAdditions(ctx, s.snapshot, outputs)
	return err
}

// copyRows writes the live rows in their order and in the current schema. The new files have the highest
// sequence number of the inputs, so that the same equality deletes apply to them.
func (p *replacement) copyRows(ctx context.Context, inv *inventory) error {
	var sequence int64
	for _, f := range p.inputs {
		sequence = max(sequence, f.sequence)
		p.expectedBytes += f.bytes
	}
	release, err := p.table.buffers.claim(ctx, min(p.expectedBytes, p.table.loaded.Metadata.targetBytes()))
	if err != nil {
		return err
	}
	defer release()
	for _, f := range p.inputs {
		omitted := inv.deleted(f.liveFile)
		p.omitted = append(p.omitted, omitted)
		if err := p.copyFile(ctx, f.liveFile, omitted); err != nil {
			return err
		}
	}
	err = p.flush(ctx)
	for i := range p.files {
		p.files[i].sequence = &sequence
	}
	return err
}

func (p *replacement) copyFile(ctx context.Context, f *liveFile, omitted bitmap) error {
	var cells []byte
	var writeErr error
	row := func(position int64, columns []*column) (err error) {
		cells = cells[:0]
		for leaf, c := range columns {
			if cells, err = c.appendRow(cells, leaf); err != nil {
				return err
			}
		}
		if !omitted.has(position) {
			writeErr = p.add(ctx, cells)
		}
		return writeErr
	}
	err := p.table.read(ctx, reading{f, p.layout.root.fields, wholeCopyBytesMax, row})
	if err != nil && writeErr == nil && !isTransient(ctx, err) {
		return &unreadableError{f.path, err}
	}
	return cmp.Or(writeErr, err)
}

func (r *rewriting) stored() (paths []string) {
	for _, p := range r.replacements {
		for _, f := range p.files {
			paths = append(paths, f.path)
		}
	}
	return paths
}

func (r *rewriting) stage(ctx context.Context, t *table, inv *inventory, s *staged) error {
	s.removed = nil
	rows, targets, removed := deletions{}, map[string]*liveFile{}, map[string]bool{}
	for _, p := range r.replacements {
		inputs, err := p.currentInputs(inv)
		if err != nil {
			return err
		}
		if err := p.carryDeletes(inv, rows); err != nil {
			return err
		}
		for _, f := range inputs {
			removed[f.path] = true
		}
		for _, f := range p.files {
			targets[f.path] = &liveFile{scope: inputs[0].scope}
		}
		s.removed = append(s.removed, inputs...)
	}
	merged, obsolete := inv.planDeletes(t.loaded.Metadata.targetBytes(), removed)
	for _, deletes := range merged {
		for path, list := range inv.positions[deletes.path] { //det:ok builds sets
			f, positions := inv.target(deletes, path), rows[path]
			if f == nil || removed[path] {
				continue
			}
			if list.addTo(&positions, f); len(positions) > 0 {
				rows[path] = positions
				targets[path] = f
			}
		}
	}
	if s.removed = slices.Concat(s.removed, merged, obsolete); len(s.removed) == 0 {
		return errOvertaken
	}
	return t.stagePositionDeletes(ctx, s, rows, targets)
}

// currentInputs returns the inputs in a later snapshot, if the copy can still replace them.
func (p *replacement) currentInputs(inv *inventory) (inputs []*liveFile, err error) {
	for _, planned := range p.inputs {
		f := inv.byPath[planned.path]
		if f == nil || f.sequence != planned.sequence || inv.hasUnreadDeletes(f) {
			return nil, errOvertaken
		}
		if inputs = append(inputs, f); inv.equalityCount(f) != inv.equalityCount(inputs[0]) {
			return nil, errOvertaken
		}
	}
	return inputs, nil
}

// carryDeletes adds the new positions of the rows that were deleted after the copy.
func (p *replacement) carryDeletes(inv *inventory, rows deletions) error {
	file, next := 0, int64(0) // the place of the next copied row
	for i, input := range p.inputs {
		deleted := inv.deleted(input.liveFile)
		if len(p.omitted[i].without(deleted)) > 0 { // a rollback has restored rows
			return errOvertaken
		}
		for position := range input.rows {
			if p.omitted[i].has(position) {
				continue
			}
			if next == p.files[file].rows {
				file++
				next = 0
			}
			if deleted.has(position) {
				rows.add(p.files[file].path, next)
			}
			next++
		}
	}
	return nil
}
