package history

import (
	"bufio"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"
)

// Limits restricts the size of the input that Load accepts.
type Limits struct {
	LineBytesMax int // default 16 MiB
	LinesMax     int // default 20 million
}

const (
	lineBytesMaxDefault = 16 << 20
	linesMaxDefault     = 20_000_000
)

// Errors from Load that callers may need to distinguish.
var (
	ErrCutOff = errors.New("missing end line: the history is truncated")
	ErrLimit  = errors.New("limit exceeded")
)

// Load reads and validates a whole history. Errors include the line number.
func Load(from io.Reader, limits Limits) (*History, error) {
	if limits.LineBytesMax <= 0 {
		limits.LineBytesMax = lineBytesMaxDefault
	}
	if limits.LinesMax <= 0 {
		limits.LinesMax = linesMaxDefault
	}
	scanner := bufio.NewScanner(from)
	scanner.Buffer(make([]byte, 0, min(64<<10, limits.LineBytesMax)), limits.LineBytesMax)
	h, lines, ended := &History{}, int64(0), false
	for scanner.Scan() {
		lines++
		switch {
		case ended:
			return nil, fmt.Errorf("history: line %d: unexpected line after the end line", lines)
		case lines > int64(limits.LinesMax):
			return nil, fmt.Errorf("history: more than %d lines: %w", limits.LinesMax, ErrLimit)
		}
		var err error
		if ended, err = h.addLine(scanner.Bytes(), lines); err != nil {
			return nil, fmt.Errorf("history: line %d: %w", lines, err)
		}
	}
	switch err := scanner.Err(); {
	case errors.Is(err, bufio.ErrTooLong):
		return nil, fmt.Errorf("history: line %d: more than %d bytes: %w", lines+1, limits.LineBytesMax, ErrLimit)
	case err != nil:
		return nil, fmt.Errorf("history: line %d: %w", lines+1, err)
	case !ended:
		return nil, fmt.Errorf("history: after line %d: %w", lines, ErrCutOff)
	}
	return h, h.Validate()
}

// addLine adds the line with the given number and reports whether it is the end line.
func (h *History) addLine(text []byte, number int64) (ended bool, err error) {
	var l line
	if err := json.Unmarshal(text, &l, json.RejectUnknownMembers(true)); err != nil {
		return false, err
	}
	if (number == 1) != (l.Header != nil) {
		return false, errors.New("the header must be the first line and must appear only once")
	}
	members := 0
	if l.Header != nil {
		members++
		if l.Header.Format != Format || l.Header.Version < versionMin || l.Header.Version > Version {
			return false, fmt.Errorf("format %q version %d is not supported: expected %q version %d", l.Header.Format, l.Header.Version, Format, Version)
		}
		h.Header = *l.Header
	}
	if l.Topic != nil {
		members++
		h.Topics = append(h.Topics, *l.Topic)
	}
	if l.Op != nil {
		members++
		h.Ops = append(h.Ops, *l.Op)
	}
	if l.Event != nil {
		members++
		h.Events = append(h.Events, *l.Event)
	}
	if l.End != nil {
		members++
		h.End = l.End.At
		if l.End.Lines != number-1 {
			return false, fmt.Errorf("the end line counts %d lines, but found %d", l.End.Lines, number-1)
		}
	}
	if members != 1 {
		return false, fmt.Errorf("found %d members, expected exactly one", members)
	}
	return l.End != nil, nil
}
