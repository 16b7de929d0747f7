package iceberg

import (
	"context"
	"crypto/rand"
)

const (
	// fileBytesMax is the highest target size of a file. A task writes each file in memory.
	fileBytesMax = 64 << 20
	// groupsPerFile is the number of row groups in a file of the target size.
	groupsPerFile = 4
	// fileSuffix follows the random part in the names of the sink's data and delete files.
	fileSuffix = ".parquet"
)

// targetBytes returns the size of the files that compaction writes.
func (m *metadata) targetBytes() int64 {
	n, err := m.number("write.target-file-size-bytes", fileBytesMax)
	if err != nil || n == 0 {
		return fileBytesMax
	}
	return min(n, fileBytesMax)
}

// output stores the rows of one partition in files of the target size.
type output struct {
	table     *table
	layout    *layout
	partition string
	// expectedBytes is the estimated size of all files, or 0. It saves the copies of a growing buffer.
	expectedBytes int64
	files         []dataFile // the stored files, in the order of their rows

	writer      *fileWriter // nil between files
	groupBytes  int64       // the target size of a row group
	groupsBytes int64       // the size of the writer's complete row groups
	unmeasured  int64       // the size of the cells since the last estimate
}

// add writes the encoded cells of a row.
func (o *output) add(ctx context.Context, cells []byte) error {
	m := &o.table.loaded.Metadata
	if o.writer == nil {
		o.writer = newFileWriter(o.layout, m.Properties["write.parquet.compression-codec"])
		o.groupBytes = m.targetBytes() / groupsPerFile
		o.groupsBytes = 0
		o.writer.file.Grow(int(min(o.expectedBytes, m.targetBytes()+o.groupBytes)))
	}
	if err := o.writer.add(cells); err != nil {
		return err
	}
	const estimatesPerGroup = 16
	if o.unmeasured += int64(len(cells)); o.unmeasured < o.groupBytes/estimatesPerGroup {
		return nil
	}
	o.unmeasured = 0
	if err := o.writer.writeBatch(); err != nil {
		return err
	}
	if o.writer.to.Size()-o.groupsBytes < o.groupBytes {
		return ctx.Err()
	}
	if err := o.writer.to.Flush(); err != nil {
		return err
	}
	if o.groupsBytes = o.writer.to.Size(); o.groupsBytes < m.targetBytes() {
		return nil
	}
	return o.flush(ctx)
}

// flush stores the current file, if it has rows.
func (o *output) flush(ctx context.Context) error {
	w, t := o.writer, o.table
	if w == nil {
		return nil
	}
	o.writer = nil
	data, err := w.close()
	if err != nil {
		return err
	}
	m := &t.loaded.Metadata
	if o.layout.content != positionDeletes {
		limitMetrics(w.columns, o.layout, m.Properties)
	}
	f := dataFile{partition: o.partition, rows: w.rows, bytes: int64(len(data)), columns: w.columns}
	f.path = m.path("data", rand.Text()+fileSuffix)
	o.files = append(o.files, f)
	o.expectedBytes = max(o.expectedBytes-f.bytes, 0)
	return t.storage.put(ctx, t.loaded, f.path, data)
}

// addition is a stored manifest that adds files.
type addition struct {
	manifest manifest
	content  fileContent
	bytes    int64
}

// putAdditions stores one manifest for each layout of flushed outputs.
func (t *table) putAdditions(ctx context.Context, snapshot int64, outputs []*output) (added []addition, err error) {
	for _, group := range groupBy(outputs, func(o *output) *layout { return o.layout }) {
		a := addition{content: group[0].layout.content}
		var files []dataFile
		for _, o := range group {
			files = append(files, o.files...)
		}
		if len(files) == 0 {
			continue
		}
		for _, f := range files {
			a.bytes += f.bytes
		}
		var data []byte
		if data, a.manifest, err = encodeManifest(group[0].layout, snapshot, files); err != nil {
			return nil, err
		}
		if err := t.putManifest(ctx, &a.manifest, data); err != nil {
			return nil, err
		}
		added = append(added, a)
	}
	return added, nil
}

// putRows stores buffered rows and their manifests.
func (t *table) putRows(ctx context.Context, snapshot int64, rows []*row) ([]addition, error) {
	type destination struct {
		layout    *layout
		partition string
	}
	var outputs []*output
	for _, group := range groupBy(rows, func(r *row) destination { return destination{r.layout, r.partition} }) {
		o := &output{table: t, layout: group[0].layout, partition: group[0].partition}
		for _, r := range group {
			if err := o.add(ctx, r.cells); err != nil {
				return nil, err
			}
		}
		if err := o.flush(ctx); err != nil {
			return nil, err
		}
		outputs = append(outputs, o)
	}
	return t.putAdditions(ctx, snapshot, outputs)
}
