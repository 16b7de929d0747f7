package main

import (
	"strings"
	"testing"
)

func TestPurge(t *testing.T) {
	n := startNode(t, t.TempDir())
	defer n.stop()
	n.cli("", split("topic create t -p 2")...)
	n.cli("", split("topic create u -c cleanup.policy=compact")...)
	n.cli("a\nb\nc\n", split("produce t -p 0")...)
	n.cli("d\n", split("produce t -p 1")...)
	for _, step := range []struct{ arguments, prints, left string }{
		{"t --dry-run", "t 0 0 3 3 t 1 0 1 1 dry run", "abcd"},
		{"t u", "the topic is only compacted", "abcd"},
		{"t unknown", "UNKNOWN_TOPIC_OR_PARTITION", "abcd"},
		{"t _schemas", "internal topic", "abcd"},
		{"t -p 0,2", "partition 2 does not exist", "abcd"},
		{"t --before 2", "partition 1 ends at offset 1", "abcd"},
		{"t --before=", "--before has no value", "abcd"},
		{"t --partition=", "invalid", "abcd"},
		{"t --before -1", "must be an offset or @TIME", "abcd"},
		{"t --before @2999-01-01T00:00:00Z", "in the future", "abcd"},
		{"t --before @1969-12-31T23:59:59.999Z", "", "abcd"},
		{"t --before @-1h", "t 0 0 0 3", "abcd"},
		{"t -p 0 --before 2", "t 0 0 2 3", "cd"},
		{"t -p 0 --before 1", "t 0 2 2 3", "cd"},
		{"t -p 1 --before @-1ms", "t 1 0 1 1", "c"},
		{"t", "t 0 2 3 3 t 1 1 1 1", ""},
	} {
		got := strings.Join(strings.Fields(n.cli("", split("topic purge "+step.arguments)...)), " ")
		left := n.cli("", split("consume t -e -p 0")...) + n.cli("", split("consume t -e -p 1")...)
		if !strings.Contains(got, step.prints) || strings.ReplaceAll(left, "\n", "") != step.left {
			t.Errorf("%+v: printed %q and left %q", step, got, left)
		}
	}
}
