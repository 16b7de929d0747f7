package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
)

// skipRule is a line of .ci/skips.
type skipRule struct {
	optional bool // the test is reported, but the run is complete without it
	prefix   string
}

func loadSkipRules() (rules []skipRule, err error) {
	lines, err := readTable(".ci/skips")
	for _, fields := range lines {
		if len(fields) < 2 || fields[0] != "ignore" && fields[0] != "optional" {
			return nil, fmt.Errorf(".ci/skips: %q: want ignore or optional, and the start of a message", fields)
		}
		rules = append(rules, skipRule{fields[0] == "optional", strings.Join(fields[1:], " ")})
	}
	return rules, err
}

// testEvents is a writer that parses the output of `go test -json`, and copies it to a log as text.
type testEvents struct {
	log      io.Writer
	rules    []skipRule
	result   *result
	started  int               // the number of tests
	messages map[string]string // the first line of the last message of each test
	partial  []byte            // an incomplete line
}

var testMessage = regexp.MustCompile(`^\s+\S+\.go:\d+: ?(.*)`)

func (e *testEvents) Write(data []byte) (int, error) {
	e.partial = append(e.partial, data...)
	for {
		line, rest, complete := bytes.Cut(e.partial, []byte("\n"))
		if !complete {
			return len(data), nil
		}
		e.partial = rest
		if _, err := io.WriteString(e.log, e.parse(line)); err != nil {
			return 0, err
		}
	}
}

// parse handles one line and returns its text for the log.
func (e *testEvents) parse(line []byte) string {
	var event struct{ Action, Package, Test, Output string }
	if json.Unmarshal(line, &event) != nil {
		return string(line) + "\n" // a message of the go command
	}
	name := strings.TrimPrefix(event.Package, modulePrefix) + " " + event.Test
	switch {
	case event.Test == "":
		if strings.Contains(event.Output, "\t(cached)") {
			e.result.missing = append(e.result.missing, name+"has only a result from Go's test cache")
		}
	case event.Action == "run":
		e.started++
	case event.Action == "fail":
		e.result.failures = append(e.result.failures, name)
	case event.Action == "skip":
		e.skipped(name, e.messages[name])
	default:
		if match := testMessage.FindStringSubmatch(event.Output); match != nil {
			e.messages[name] = match[1]
		}
	}
	return event.Output
}

func (e *testEvents) skipped(name, reason string) {
	switch i := slices.IndexFunc(e.rules, func(r skipRule) bool { return strings.HasPrefix(reason, r.prefix) }); {
	case i < 0:
		e.result.missing = append(e.result.missing, name+": "+reason)
	case e.rules[i].optional:
		e.result.omitted = append(e.result.omitted, name+": "+reason)
	}
}
