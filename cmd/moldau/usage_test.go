package main

import (
	"strings"
	"testing"
)

// A usage error states in one sentence what is expected, without parser internals.
func TestUsageErrors(t *testing.T) {
	for line, want := range map[string]string{
		"start --node-id x":                   `invalid value "x" for --node-id: must be an integer`,
		"start --node-id -5":                  `invalid value "-5" for --node-id: must be at least 0`,
		"start more":                          "moldau start takes no arguments: to use a properties file, pass --config more",
		"topic list --bootstrap-server a:b:c": `invalid value "a:b:c" for --brokers: must be host:port`,
		"topic list -b SSL://a:1":             `invalid value "SSL://a:1" for --brokers: must be host:port, without SSL://`,
		"topic create":                        "wrong number of arguments: expected moldau topic create TOPIC...",
		"topic list --timeout x":              `invalid value "x" for --timeout: must be a duration such as 10s or 500ms`,
		"topic list --timeout 0s":             `invalid value "0s" for --timeout: must be positive`,
		"topic list -b a:b:c":                 `invalid value "a:b:c" for --brokers: must be host:port`,
		"topic elect --unclean=maybe":         `invalid value "maybe" for --unclean: must be true or false`,
		"topic elect --force t":               "--force requires --unclean",
		"topic create t -p many":              `invalid value "many" for --partitions: must be an integer`,
		"topic alter t -p -1":                 `invalid value "-1" for --partitions: must be at least 1`,
		"topic alter t -p 0":                  `invalid value "0" for --partitions: must be at least 1`,
		"produce":                             "wrong number of arguments: expected moldau produce TOPIC",
		"produce t -p -7":                     `invalid value "-7" for --partition: must be a partition number or -1`,
		"consume t -n -1":                     `invalid value "-1" for --num: must be at least 0`,
		"consume t -p x":                      `invalid value "x" for --partition: must be a comma-separated list of integers`,
		"consume t -f %v --format json":       "--output cannot be used with --format json",
		"consume t -f %y --format json":       "--output cannot be used with --format json",
		"consume t -f %y":                     "invalid verb %y in the format string",
		"group describe":                      "wrong number of arguments: expected moldau group describe GROUP...",
		"config alter topic t retention.ms=7": "wrong number of arguments: expected moldau config alter topic NAME | group NAME | client-metrics NAME | broker [ID] | logger ID",
		"consume t --ack reject":              "--ack requires --share",
		"consume t --share --ack x":           `invalid value "x" for --ack: must be accept, release or reject`,
		"consume t --share --read-committed":  "--read-committed cannot be used with --share",
		"topic list -b localhost:1,:":         `invalid value ":" for --brokers: must be host:port`,
		"topic list -b localhost:kafka":       `invalid value "localhost:kafka" for --brokers: must be host:port`,
		"cluster more":                        `unknown command "more" for "moldau cluster"`,
		"cluster status more":                 "moldau cluster status takes no arguments",
		"--version more":                      `unknown command "more" for "moldau"`,
		"version more":                        "moldau version takes no arguments",
		"dump":                                "wrong number of arguments: expected moldau dump FILE...",
		"topic describe ''":                   "an argument is empty: expected moldau topic describe TOPIC...",
		"topic create t ''":                   "an argument is empty: expected moldau topic create TOPIC...",
		"consume ''":                          "an argument is empty: expected moldau consume TOPIC...",
		"produce ''":                          "an argument is empty: expected moldau produce TOPIC",
		"group describe ''":                   "an argument is empty: expected moldau group describe GROUP...",
		"dump ''":                             "an argument is empty: expected moldau dump FILE...",
		"bogus":                               `unknown command "bogus" for "moldau"`,
		"topic bogus":                         `unknown command "bogus" for "moldau topic"`,
		"topic list --bogus":                  "unknown flag: --bogus",
	} {
		got := invoke(nil, "", split(line)...)
		if !strings.HasPrefix(got, "stderr: moldau: "+want) || !strings.HasSuffix(got, "exit 2\n") || strings.Contains(got, "strconv") {
			t.Errorf("%s: got %s", line, got)
		}
	}
}

func TestDumpOfADirectory(t *testing.T) {
	if got := invoke(nil, "", "dump", t.TempDir()); !strings.Contains(got, "is a directory: specify files") || !strings.HasSuffix(got, "exit 1\n") {
		t.Errorf("got %s", got)
	}
}

// An empty flag value is usually an unset variable in a script, and is not treated as an absent
// flag.
func TestEmptyFlags(t *testing.T) {
	for _, line := range []string{
		"start --voters ''", "start --join ''", "start --data ''", "start --config ''", "start --listen ''", "start --advertise ''",
		"start --controller-listen ''", "start --roles ''", "start --with ''", "consume t -g ''", "consume t -f ''", "produce t -k ''", "topic list -b ''",
	} {
		got := invoke(nil, "", split(line)...)
		if !strings.HasPrefix(got, "stderr: moldau: --") || !strings.Contains(got, " has no value: provide a value or omit the flag\n") || !strings.HasSuffix(got, "exit 2\n") {
			t.Errorf("%s: got %s", line, got)
		}
	}
}
