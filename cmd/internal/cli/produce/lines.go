package produce

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/moldau/moldau/internal/client/clikit"
)

// lineLenMax is the maximum length of a line, in bytes.
const lineLenMax = 100 << 20

// lineBufferBytes is the size of the input buffer.
const lineBufferBytes = 64 << 10

// inputLine is a line of the standard input, without the line ending.
type inputLine struct {
	number int
	text   []byte // not shared with the reader; nil if the line exceeds lineLenMax
	length int
}

// readLines calls f for each line. When ctx is done, it returns without waiting for a blocked read.
// It does not decode the input, because binary input can start with the bytes of a byte order mark.
func readLines(ctx context.Context, in io.Reader, f func(inputLine)) error {
	lines := make(chan inputLine)
	failed := make(chan error, 1)
	go func() {
		defer close(lines)
		reader := bufio.NewReaderSize(in, lineBufferBytes)
		var err error
		for number := 1; err == nil; number++ {
			var line inputLine
			line, err = nextLine(reader, lineLenMax)
			if line.number = number; err == nil || errors.Is(err, io.EOF) && line.length > 0 {
				select {
				case lines <- line:
				case <-ctx.Done():
					return
				}
			}
		}
		if !errors.Is(err, io.EOF) {
			failed <- fmt.Errorf("read the input: %w", err)
		}
	}()
	for {
		select {
		case line, ok := <-lines:
			if !ok {
				select {
				case err := <-failed:
					return err
				default:
					return nil
				}
			}
			f(line)
		case <-ctx.Done():
			return nil
		}
	}
}

// nextLine reads a line and removes the trailing \n or \r\n. If the line is longer than lenMax,
// only its length is returned. A final line without a line ending is returned with io.EOF.
func nextLine(r *bufio.Reader, lenMax int) (line inputLine, err error) {
	line.text = []byte{}
	for {
		part, err := r.ReadSlice('\n')
		if line.length += len(part); line.length > lenMax {
			line.text = nil
		} else {
			line.text = append(line.text, part...)
		}
		if errors.Is(err, bufio.ErrBufferFull) {
			continue
		}
		line.text = bytes.TrimSuffix(bytes.TrimSuffix(line.text, []byte("\n")), []byte("\r"))
		return line, err
	}
}

// skippedRangesMax is the maximum number of line ranges in the error message.
const skippedRangesMax = 1000

// skippedLines records the lines that were not written. They do not prevent other lines from being
// written.
type skippedLines struct {
	count  int
	shown  []string
	ranges [][2]int // the first and last number of each run of lines that are not in shown
}

func (l *skippedLines) add(line int, why string) {
	const shownMax = 3
	if l.count++; l.count <= shownMax {
		l.shown = append(l.shown, fmt.Sprintf("line %d %s", line, why))
		return
	}
	if last := len(l.ranges) - 1; last >= 0 && l.ranges[last][1] == line-1 {
		l.ranges[last][1] = line
		return
	}
	if len(l.ranges) < skippedRangesMax {
		l.ranges = append(l.ranges, [2]int{line, line})
	}
}

// err returns an error that lists the first lines with their reasons, and the remaining lines by
// number.
func (l *skippedLines) err() error {
	if l.count == 0 {
		return nil
	}
	var b strings.Builder
	fmt.Fprintf(&b, "%s skipped: %s", clikit.Count(l.count, "line"), strings.Join(l.shown, "; "))
	for i, r := range l.ranges {
		switch {
		case i > 0:
			b.WriteString(", ")
		case l.count-len(l.shown) == 1:
			b.WriteString("; and 1 more: line ")
		default:
			fmt.Fprintf(&b, "; and %d more: lines ", l.count-len(l.shown))
		}
		if fmt.Fprint(&b, r[0]); r[1] > r[0] {
			fmt.Fprintf(&b, "-%d", r[1])
		}
	}
	if len(l.ranges) == skippedRangesMax {
		b.WriteString(" …")
	}
	return errors.New(b.String())
}
