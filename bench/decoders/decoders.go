// Package decoders measures the cost of decompressing the batches of the compressed loads, with
// Moldau's decoders and with the C libraries that are installed. The fastest decoder is the floor for
// any broker that validates records.
//
// The C libraries run in a separate program, which needs a C compiler and loads them at run time.
// LD_LIBRARY_PATH selects other builds of the libraries.
package decoders

import (
	"context"
	_ "embed"
	"encoding/binary"
	"fmt"
	"io"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/moldau/moldau/bench/load"
	"github.com/moldau/moldau/bench/table"
	"github.com/moldau/moldau/broker/storage/batch"
)

//go:embed c/decode.c
var source []byte

// Config configures the measurement.
type Config struct {
	Dir    string // a directory for temporary files
	Rounds int
	Each   time.Duration // the CPU time of one measurement
}

// decoder is one row of the table. measure returns the CPU seconds to process all batches once.
type decoder struct {
	name    string
	measure func() (float64, error)
	best    float64
	err     error
}

// libraries returns the C libraries for a codec, by their names in decode.c.
func libraries(codec string) []string {
	return map[string][]string{"lz4": {"liblz4"}, "zstd": {"libzstd"}, "gzip": {"libdeflate", "libisal", "zlib"}, "snappy": {"libsnappy"}}[codec]
}

// Run measures the decoders of the compressed scenarios in alternation, and prints a table.
func (c Config) Run(ctx context.Context, w io.Writer, scenarios []load.Scenario) error {
	if err := os.MkdirAll(c.Dir, 0o755); err != nil {
		return err
	}
	program := filepath.Join(c.Dir, "decode")
	cc := exec.CommandContext(ctx, "cc", "-std=c23", "-O2", "-o", program, "-x", "c", "-", "-ldl")
	cc.Stdin = strings.NewReader(string(source))
	if out, err := cc.CombinedOutput(); err != nil {
		fmt.Fprintf(w, "SKIPPED: cannot compile the program for the C libraries: %v %s\n", err, out)
		return nil
	}
	t := table.New(w)
	fmt.Fprintln(t, "codec\tcompression ratio\tdecoder\tCPU, s/GB\tratio to the fastest library")
	for _, s := range scenarios {
		if s.Codec != "" {
			if err := c.codec(ctx, t, program, s); err != nil {
				return fmt.Errorf("decoders of %s: %w", s.Codec, err)
			}
		}
	}
	return t.Flush()
}

// codec measures and prints the decoders of one scenario.
func (c Config) codec(ctx context.Context, w io.Writer, program string, s load.Scenario) error {
	in, err := newInput(s, filepath.Join(c.Dir, s.Codec))
	if err != nil {
		return err
	}
	var all []*decoder
	for _, name := range libraries(s.Codec) {
		all = append(all, &decoder{name: name, measure: func() (float64, error) {
			out, err := exec.CommandContext(ctx, program, name, in.file, fmt.Sprint(c.Each.Seconds())).CombinedOutput()
			if err != nil {
				return 0, fmt.Errorf("%w: %s", err, strings.TrimSpace(string(out)))
			}
			return strconv.ParseFloat(strings.TrimSpace(string(out)), 64)
		}})
	}
	libs := len(all)
	all = append(all,
		&decoder{name: "Moldau", measure: func() (float64, error) { return c.repeat(in.batches, in.decompress) }},
		&decoder{name: "Moldau, with all validation", measure: func() (float64, error) { return c.repeat(in.batches, in.validate) }})
	floor := math.NaN()
	for range c.Rounds {
		for i, d := range all {
			var seconds float64
			if seconds, d.err = d.measure(); d.err == nil && (d.best == 0 || seconds < d.best) {
				d.best = seconds
			}
			if d.err == nil && i < libs && (math.IsNaN(floor) || seconds < floor) {
				floor = seconds
			}
		}
	}
	for _, d := range all {
		fmt.Fprintf(w, "%s\t%.1f\t%s\t", s.Codec, in.valueBytes/in.batchBytes, d.name)
		if d.err != nil {
			fmt.Fprintf(w, "-\tSKIPPED: %v\n", d.err)
		} else {
			fmt.Fprintf(w, "%.3f\t%.2f\n", d.best/(in.valueBytes/1e9), d.best/floor)
		}
	}
	return ctx.Err()
}

// repeat calls f for all batches until the CPU time is used, and returns the seconds per pass.
func (c Config) repeat(batches [][]byte, f func([]byte) error) (float64, error) {
	began := cpuTime()
	for passes := 1; ; passes++ {
		for _, b := range batches {
			if err := f(b); err != nil {
				return 0, err
			}
		}
		if used := cpuTime() - began; used >= c.Each {
			return used.Seconds() / float64(passes), nil
		}
	}
}

// cpuTime returns the CPU time of this process.
func cpuTime() time.Duration {
	var u syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &u) // fails only for invalid arguments
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// input holds the batches of one scenario.
type input struct {
	batches                [][]byte
	file                   string // the same batches in the format of decode.c
	valueBytes, batchBytes float64
	codecs                 *batch.Codecs
}

func newInput(s load.Scenario, file string) (in input, err error) {
	in.file, in.codecs = file, batch.NewCodecs(batch.Limits{})
	if in.batches, err = s.Batches(); err != nil {
		return in, err
	}
	var data []byte
	for _, b := range in.batches {
		h, _, _, err := batch.Next(b)
		if err != nil {
			return in, err
		}
		body, err := in.codecs.Body(h, b)
		if err != nil {
			return in, err
		}
		for _, part := range [][]byte{b[batch.HeaderSize:], body} {
			data = append(binary.NativeEndian.AppendUint32(data, uint32(len(part))), part...)
		}
		in.valueBytes += float64(int(h.Count) * s.RecordBytes)
		in.batchBytes += float64(len(b))
	}
	return in, os.WriteFile(file, data, 0o644)
}

func (in input) decompress(b []byte) error {
	h, _, _, err := batch.Next(b)
	if err == nil {
		_, err = in.codecs.Body(h, b)
	}
	return err
}

func (in input) validate(b []byte) error {
	_, err := batch.Validate(in.codecs, b, batch.Policy{ProduceVersion: 11, MaxMessageBytes: len(b)}, 0)
	return err
}
