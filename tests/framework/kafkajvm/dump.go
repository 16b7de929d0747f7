package kafkajvm

import (
	"regexp"
	"strings"
	"testing"
)

const dumpTool = "org.apache.kafka.tools.DumpLogSegments"

// DumpLogSegments runs Kafka's dump tool on log files with deep iteration and returns its output.
// Any problem that the tool reports fails the test.
func (j Jars) DumpLogSegments(t testing.TB, args ...string) string {
	t.Helper()
	out, complaints := j.dump(t, args...)
	for _, c := range complaints {
		t.Errorf("DumpLogSegments reports: %s", c)
	}
	return out
}

// DumpCompacted is like DumpLogSegments for compacted logs. It ignores reports of offset gaps,
// which the tool also prints for Kafka's own compacted logs.
func (j Jars) DumpCompacted(t testing.TB, args ...string) {
	t.Helper()
	_, complaints := j.dump(t, args...)
	for _, c := range complaints {
		if !strings.HasPrefix(c, nonConsecutive) {
			t.Errorf("DumpLogSegments reports: %s", c)
		}
	}
}

const nonConsecutive = "Non-consecutive offsets in "

// dump is like DumpLogSegments, but returns the reported problems. The tool exits with status 0
// unless a problem is fatal.
func (j Jars) dump(t testing.TB, args ...string) (out string, complaints []string) {
	t.Helper()
	out, errs, err := j.try("", dumpTool, append([]string{"--deep-iteration"}, args...)...)
	if err != nil {
		complaints = append(complaints, err.Error())
	}
	for line := range strings.Lines(out) {
		if dumpComplaint.MatchString(line) {
			complaints = append(complaints, strings.TrimSpace(line))
		}
	}
	return out, append(complaints, dumpErrors(errs)...)
}

// dumpComplaint matches the problems with batches and metadata records that the tool prints to
// standard output within the dump.
var dumpComplaint = regexp.MustCompile(`isvalid: false|invalid bytes at the end|Error at \d+, skipping`)

// jvmNoise matches the lines that the JVM itself may write to standard error.
var jvmNoise = regexp.MustCompile(`^(WARNING: |Picked up |OpenJDK |Java HotSpot)`)

// dumpErrors parses the problems with indexes, snapshots and offsets that the tool writes to
// standard error. Each is a single line or a heading followed by indented lines.
func dumpErrors(errs string) (complaints []string) {
	heading := ""
	for line := range strings.Lines(errs) {
		line = strings.TrimRight(line, "\n")
		switch {
		case line == "" || jvmNoise.MatchString(line):
		case strings.HasPrefix(line, "  -1 is followed by "):
			// The tool expects every segment to start at offset 0, so it reports this for all but
			// the first segment.
		case strings.HasPrefix(line, "  "):
			complaints = append(complaints, heading+line)
		case strings.HasPrefix(line, nonConsecutive):
			heading = line + ":"
		default:
			heading = line
			complaints = append(complaints, line)
		}
	}
	return complaints
}
