package main

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"hash/fnv"
	"io"
	"os"
	"strings"
	"time"

	"github.com/moldau/moldau/sim/internal/harness"
	"github.com/moldau/moldau/sim/internal/replay"
)

// output is the parsed output of a guest.
type output struct {
	hash    string // hash of all lines except the record and its rounds, which describe the other lines
	ops     int    // number of operations in the history
	record  replay.Record
	done    *harness.Done
	history []byte // the unmodified history lines
}

// lineBytesMax is the maximum length of a line of a guest's output.
const lineBytesMax = 16 << 20

var (
	tracePrefix  = []byte(`{"trace":`)
	donePrefix   = []byte(`{"done":`)
	recordPrefix = []byte(`{"record":`)
	roundPrefix  = []byte(`{"round":`)
	opPrefix     = []byte(`{"op":`)
)

// payload returns the value of a line, which is a JSON object with one member.
func payload(line, prefix []byte) []byte {
	return bytes.TrimSuffix(bytes.TrimPrefix(line, prefix), []byte("}"))
}

// readOutput reads a guest's standard output from a file.
func readOutput(path string) (*output, error) {
	o, sum := &output{}, fnv.New64a()
	var lastTrace []byte
	err := eachLine(path, func(line []byte) error {
		if bytes.HasPrefix(line, recordPrefix) {
			return json.Unmarshal(payload(line, recordPrefix), &o.record)
		}
		if bytes.HasPrefix(line, roundPrefix) {
			var round replay.Round
			if err := json.Unmarshal(payload(line, roundPrefix), &round); err != nil {
				return err
			}
			o.record.Apply(round)
			return nil
		}
		_, _ = sum.Write(line)
		_, _ = sum.Write([]byte{'\n'})
		switch {
		case o.done != nil:
			return errors.New("lines after the last")
		case bytes.HasPrefix(line, tracePrefix):
			lastTrace = append(lastTrace[:0], line...)
		case bytes.HasPrefix(line, donePrefix):
			if err := json.Unmarshal(payload(line, donePrefix), &o.done); err != nil {
				return fmt.Errorf("the last line: %w", err)
			}
		default:
			if bytes.HasPrefix(line, opPrefix) {
				o.ops++
			}
			o.history = append(append(o.history, line...), '\n')
		}
		return nil
	})
	o.hash = fmt.Sprintf("%016x", sum.Sum64())
	last, _ := parseTraceLine(lastTrace) // a run may end before its first trace line
	o.record.Finish(time.Duration(last.At))
	return o, err
}

// eachLine calls take for every line of a file.
func eachLine(path string, take func(line []byte) error) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	s := bufio.NewScanner(f)
	s.Buffer(make([]byte, 0, 1<<20), lineBytesMax)
	for n := 1; s.Scan(); n++ {
		if err := take(s.Bytes()); err != nil {
			return fmt.Errorf("the guest's output, line %d: %w", n, err)
		}
	}
	return s.Err()
}

// firstDifference compares two output files and describes the first line that differs. It returns
// "" if they are equal.
func firstDifference(a, b string) (string, error) {
	fa, err := os.Open(a)
	if err != nil {
		return "", err
	}
	defer fa.Close()
	fb, err := os.Open(b)
	if err != nil {
		return "", err
	}
	defer fb.Close()
	ra, rb := bufio.NewReaderSize(fa, 1<<20), bufio.NewReaderSize(fb, 1<<20)
	for n := 1; ; n++ {
		la, ea := ra.ReadString('\n')
		lb, eb := rb.ReadString('\n')
		switch {
		case la != lb:
			return fmt.Sprintf("line %d\n  one:   %s\n  other: %s", n, clip(la), clip(lb)), nil
		case errors.Is(ea, io.EOF) && errors.Is(eb, io.EOF):
			return "", nil
		case ea != nil || eb != nil:
			return "", errors.Join(ea, eb)
		}
	}
}

// clipMax is the maximum number of bytes shown of a line.
const clipMax = 400

func clip(line string) string {
	line = strings.TrimRight(line, "\n")
	if len(line) > clipMax {
		return line[:clipMax] + "…"
	}
	if line == "" {
		return "(the output ended)"
	}
	return line
}
