package engine

import (
	"errors"

	"github.com/moldau/moldau/sql/internal/row"
)

// copiedBytesMax limits the copies of one query.
const copiedBytesMax = 64 << 20

// tableCopies holds the rows of the tables that a query scans several times. To decode a copy costs much less
// than to fetch and decode the records again.
type tableCopies struct {
	byID map[string]*tableCopy
	free int // the bytes that further rows may take
}

// tableCopy is a Sink that keeps its rows. If they do not fit, it passes them and all later rows on instead.
type tableCopy struct {
	Sink
	all     *tableCopies
	width   int
	data    []byte
	dropped bool // the copy is incomplete, so each scan reads the table
}

// scan sends the rows of a table to a sink. read must produce the same columns for each scan of a table.
func (all *tableCopies) scan(id string, sink Sink, read func(Sink) error) error {
	c := all.byID[id]
	if c == nil {
		c = &tableCopy{Sink: sink, all: all}
		all.byID[id] = c
		if err := read(c); err != nil || c.dropped {
			c.dropped = true
			return err
		}
	}
	if c.dropped {
		return read(sink)
	}
	if err := c.replay(sink); !errors.Is(err, errLimit) {
		return err
	}
	return nil
}

func (c *tableCopy) Row(r row.Row, tombstone bool) error {
	if c.dropped {
		return c.Sink.Row(r, tombstone)
	}
	if tombstone {
		return nil
	}
	before := len(c.data)
	c.data, c.width = row.Append(c.data, r), len(r)
	if c.all.free -= len(c.data) - before; c.all.free >= 0 {
		return nil
	}
	c.dropped = true // before the sink starts another scan
	err := c.replay(c.Sink)
	c.all.free, c.data = c.all.free+len(c.data), nil
	return err
}

func (c *tableCopy) replay(sink Sink) (err error) {
	r := make(row.Row, c.width)
	for data := c.data; len(data) > 0 && err == nil; {
		for i := range r {
			r[i], data, err = row.DecodeValue(data)
			if err != nil {
				return err
			}
		}
		err = sink.Row(r, false)
	}
	return err
}
