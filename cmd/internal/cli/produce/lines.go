package produce

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/moldau/moldau/internal/client/clikit"
)

// lineLenMax is the maximum length of a line, in bytes.
const lineLenMax = 100 << 20

// lineBufferBytes is the size of the input buffer.
const lineBufferBytes = 64 << 10

// inputLine is a line of the standard input, without the line ending.
type inputLine struct {
	number    int
	text      []byte // not shared with the reader; nil if the line exceeds lineLenMax
	length    int
	endsChunk bool // the next line may not have arrived yet
}

// readLines calls f for each line. When ctx is done, it returns without waiting for a blocked read.
// It does not decode the input, because binary input can start with the bytes of a byte order mark.
func readLines(ctx context.Context, in io.Reader, f func(inputLine)) error {
	chunks := make(chan []inputLine)
	var err error // valid once chunks is closed
	go func() {
		defer close(chunks)
		reader := bufio.NewReaderSize(in, lineBufferBytes)
		for number := 1; err == nil; {
			var chunk []inputLine
			chunk, err = nextChunk(reader, number)
			number += len(chunk)
			select {
			case chunks <- chunk:
			case <-ctx.Done():
				return
			}
		}
	}()
	for ctx.Err() == nil {
		select {
		case chunk, ok := <-chunks:
			if !ok && !errors.Is(err, io.EOF) && ctx.Err() == nil {
				return fmt.Errorf("read the input: %w", err)
			}
			if !ok {
				return nil
			}
			for i := 0; i < len(chunk) && ctx.Err() == nil; i++ {
				f(chunk[i])
			}
		case <-ctx.Done():
		}
	}
	return nil
}

// nextChunk waits for the line with the given number, and adds the whole lines that are already buffered. Passing
// single lines between goroutines would take longer than producing them.
func nextChunk(r *bufio.Reader, number int) (chunk []inputLine, err error) {
	line, err := nextLine(r, lineLenMax)
	if err != nil && (!errors.Is(err, io.EOF) || line.length == 0) {
		return nil, err
	}
	line.number = number
	buffered, _ := r.Peek(r.Buffered())
	buffered = bytes.Clone(buffered[:bytes.LastIndexByte(buffered, '\n')+1])
	_, _ = r.Discard(len(buffered)) // these bytes are buffered
	chunk = append(make([]inputLine, 0, 1+bytes.Count(buffered, []byte("\n"))), line)
	for text := range bytes.Lines(buffered) {
		chunk = append(chunk, inputLine{number: number + len(chunk), text: withoutEnding(text), length: len(text)})
	}
	chunk[len(chunk)-1].endsChunk = true
	return chunk, err
}

func withoutEnding(line []byte) []byte {
	return slices.Clip(bytes.TrimSuffix(bytes.TrimSuffix(line, []byte("\n")), []byte("\r")))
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
		line.text = withoutEnding(line.text)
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
