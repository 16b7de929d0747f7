package history

import (
	"bufio"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"fmt"
	"io"
)

// Writer writes a history line by line. It is not safe for concurrent use. After an error, every
// later call returns the same error.
type Writer struct {
	buffer *bufio.Writer
	lines  int64
	ended  bool
	err    error
}

// line is one line of the format. Exactly one member is set.
type line struct {
	Header *Header `json:"header,omitzero"`
	Topic  *Topic  `json:"topic,omitzero"`
	Op     *Op     `json:"op,omitzero"`
	Event  *Event  `json:"event,omitzero"`
	End    *end    `json:"end,omitzero"`
}

// end is the last line. Lines is the number of preceding lines.
type end struct {
	At    int64 `json:"at"`
	Lines int64 `json:"lines"`
}

// NewWriter writes the header, with Format and Version filled in, and returns a
// writer for the rest.
func NewWriter(w io.Writer, header Header) (*Writer, error) {
	header.Format, header.Version = Format, Version
	writer := &Writer{buffer: bufio.NewWriter(w)}
	return writer, writer.write(line{Header: &header})
}

// Topic declares a topic id.
func (w *Writer) Topic(t Topic) error { return w.write(line{Topic: &t}) }

// Op writes one operation. Call it when the outcome is known or the run has ended.
func (w *Writer) Op(op *Op) error { return w.write(line{Op: op}) }

// Event writes a fault or a mark.
func (w *Writer) Event(e Event) error { return w.write(line{Event: &e}) }

// End writes the last line and flushes the output. at is the true time in ns.
func (w *Writer) End(at int64) error {
	if err := w.write(line{End: &end{At: at, Lines: w.lines}}); err != nil {
		return err
	}
	w.ended = true
	return w.flush()
}

func (w *Writer) write(l line) error {
	if w.ended && w.err == nil {
		w.err = fmt.Errorf("history: write after the end line")
	}
	if w.err != nil {
		return w.err
	}
	text, err := json.Marshal(l, jsontext.AllowInvalidUTF8(true)) // a broker's response may contain arbitrary bytes
	if err != nil {
		w.err = fmt.Errorf("history: line %d: %w", w.lines+1, err)
		return w.err
	}
	w.lines++
	w.buffer.Write(text)
	if err := w.buffer.WriteByte('\n'); err != nil {
		w.err = fmt.Errorf("history: line %d: %w", w.lines, err)
	}
	return w.err
}

func (w *Writer) flush() error {
	if err := w.buffer.Flush(); err != nil && w.err == nil {
		w.err = fmt.Errorf("history: %w", err)
	}
	return w.err
}

// Write writes a whole history.
func Write(to io.Writer, h *History) error {
	w, err := NewWriter(to, h.Header)
	if err != nil {
		return err
	}
	for _, t := range h.Topics {
		w.write(line{Topic: &t})
	}
	for i := range h.Events {
		w.write(line{Event: &h.Events[i]})
	}
	for i := range h.Ops {
		w.write(line{Op: &h.Ops[i]})
	}
	return w.End(h.End)
}
