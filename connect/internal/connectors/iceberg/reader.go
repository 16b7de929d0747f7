package iceberg

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/parquet-go/parquet-go"
)

const (
	// A smaller file is read with one request. A scan of a few columns has the lower limit.
	wholeScanBytesMax, wholeCopyBytesMax = 256 << 10, 8 << 20
	// rangeBytesMax is the size of one read from a column. rangesBytesMax limits the sum for all columns.
	rangeBytesMax, rangesBytesMax = 1 << 20, 32 << 20
	// batchValues is the number of values that a column decodes at a time.
	batchValues = 256
)

// rangeReader is an io.ReaderAt for a stored file.
type rangeReader struct {
	read func(to []byte, offset int64) error
	// err is the last error of the store, whose kind the Parquet library does not always preserve.
	err error
}

func (r *rangeReader) ReadAt(to []byte, offset int64) (int, error) {
	if len(to) == 0 {
		return 0, nil
	}
	if err := r.read(to, offset); err != nil {
		r.err = err
		return 0, err
	}
	return len(to), nil
}

// reading describes a pass over the rows of a Parquet file.
type reading struct {
	file          *liveFile
	fields        []*field
	wholeBytesMax int64
	// row must consume one row of each column. The columns are the leaves of fields.
	row func(position int64, columns []*column) error
}

// read calls r.row for each row of a file. It is safe for concurrent use.
func (t *table) read(ctx context.Context, r reading) (err error) {
	f := r.file
	stored := &rangeReader{read: func(to []byte, offset int64) error {
		return t.storage.readAt(ctx, t.loaded, f.path, to, offset)
	}}
	defer func() {
		if cause := recover(); cause != nil { // the Parquet library panics on some corrupt files
			err = fmt.Errorf("invalid Parquet data: %v", cause)
		}
		if stored.err != nil {
			err = stored.err
		}
		if err != nil {
			err = fmt.Errorf("cannot read the file %s: %w", f.path, err)
		}
	}()
	if !f.isPlainParquet {
		return errors.New("only Parquet files without encryption are supported")
	}
	var from io.ReaderAt = stored
	if f.bytes <= r.wholeBytesMax {
		data := make([]byte, f.bytes)
		if _, err := stored.ReadAt(data, 0); err != nil {
			return err
		}
		from = bytes.NewReader(data)
	}
	file, err := parquet.OpenFile(from, f.bytes,
		parquet.SkipMagicBytes(true), parquet.SkipPageIndex(true), parquet.SkipBloomFilters(true),
		parquet.ReadBufferSize(min(rangeBytesMax, rangesBytesMax/leafCount(r.fields))))
	if err != nil {
		return err
	}
	return r.run(ctx, file)
}

func leafCount(fields []*field) (n int) {
	for _, f := range fields {
		n += max(1, leafCount(f.Type.fields))
	}
	return n
}

func (r reading) run(ctx context.Context, file *parquet.File) error {
	origins, err := project(file.Root(), r.fields, r.file.constants)
	if err != nil {
		return err
	}
	columns := make([]*column, len(origins))
	for i := range origins {
		columns[i] = &column{origin: origins[i], batch: make([]parquet.Value, batchValues)}
	}
	position := int64(0)
	for _, group := range file.RowGroups() {
		if group.NumRows() > r.file.rows-position {
			return fmt.Errorf("it has more than the %d rows that its manifest lists", r.file.rows)
		}
		if err := r.runGroup(ctx, group, position, columns); err != nil {
			return err
		}
		position += group.NumRows()
	}
	if position != r.file.rows {
		return fmt.Errorf("it has %d rows, but its manifest lists %d", position, r.file.rows)
	}
	return nil
}

func (r reading) runGroup(ctx context.Context, group parquet.RowGroup, first int64, columns []*column) error {
	for _, c := range columns {
		if c.index >= 0 {
			c.pages = group.ColumnChunks()[c.index].Pages()
			defer c.pages.Close()
		}
	}
	const rowsPerCheck = 1 << 16
	for i := range group.NumRows() {
		if i%rowsPerCheck == 0 && ctx.Err() != nil {
			return ctx.Err()
		}
		if err := r.row(first+i, columns); err != nil {
			return err
		}
	}
	for _, c := range columns {
		if c.index < 0 {
			continue
		}
		if more, err := c.fill(); err != nil {
			return err
		} else if more {
			return errors.New("a column has more values than its row group")
		}
	}
	return nil
}

// column reads the values of one leaf in a row group.
type column struct {
	origin
	pages  parquet.Pages
	page   parquet.Page
	values parquet.ValueReader // nil between pages
	batch  []parquet.Value
	unread []parquet.Value
	buffer []byte // holds the value of the last cell
}

// fill reports whether the column has an unread value.
func (c *column) fill() (bool, error) {
	for len(c.unread) == 0 {
		if c.values == nil {
			parquet.Release(c.page)
			var err error
			if c.page, err = c.pages.ReadPage(); errors.Is(err, io.EOF) {
				return false, nil
			} else if err != nil {
				return false, err
			}
			c.values = c.page.Values()
		}
		n, err := c.values.ReadValues(c.batch)
		c.unread = c.batch[:n]
		if errors.Is(err, io.EOF) {
			c.values = nil
		} else if err != nil {
			return false, err
		}
	}
	return true, nil
}

// next returns the next cell, without its leaf. The value is valid until the next call.
func (c *column) next() (out cell, err error) {
	if c.index < 0 {
		return out, nil
	}
	if len(c.unread) == 0 {
		if more, err := c.fill(); err != nil {
			return out, err
		} else if !more {
			return out, errors.New("a column has fewer values than its row group")
		}
	}
	v := &c.unread[0]
	c.unread = c.unread[1:]
	last := len(c.definitions) - 1
	definition := c.definitions[min(v.DefinitionLevel(), last)]
	if definition == nullInRequired {
		return out, errors.New("a required column has a null")
	}
	out.repetition = byte(v.RepetitionLevel())
	out.definition = byte(definition)
	if c.convert != nil && v.DefinitionLevel() == last {
		if c.buffer == nil {
			c.buffer = []byte{} // nil would mean null
		}
		c.buffer = c.convert(c.buffer[:0], *v)
		out.value = c.buffer
	}
	return out, nil
}

// appendRow appends the encoded cells that the column has for the next row.
func (c *column) appendRow(to []byte, leaf int) ([]byte, error) {
	for isFirst := true; ; isFirst = false {
		next, err := c.next()
		if err != nil {
			return nil, err
		}
		if isFirst && next.repetition > 0 {
			return nil, errors.New("a row starts within a list")
		}
		if next.leaf = leaf; int(next.repetition) <= c.lists { // a substitute may be within more lists
			to = next.append(to)
		}
		if !c.isRepeated {
			return to, nil
		}
		if more, err := c.fill(); !more || c.unread[0].RepetitionLevel() == 0 {
			return to, err
		}
	}
}

// readValues calls a function with the position of each row, and the values of top-level primitive
// fields. The values are valid during the call.
func (t *table) readValues(ctx context.Context, f *liveFile, fields []*field, use func(int64, [][]byte) error) error {
	values := make([][]byte, len(fields))
	row := func(position int64, columns []*column) error {
		for i, c := range columns {
			next, err := c.next()
			if err != nil {
				return err
			}
			values[i] = next.value
		}
		return use(position, values)
	}
	return t.read(ctx, reading{f, fields, wholeScanBytesMax, row})
}
