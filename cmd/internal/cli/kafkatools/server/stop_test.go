package server

import (
	"strings"
	"testing"
)

func TestOnlyNodesMatch(t *testing.T) {
	for line, want := range map[string]string{
		"bin/kafka-server-start.sh a --override x=y": "a --override x=y",
		"moldau kafka-server-start a":                "a",
		"kafka-run-class -name n kafka.Kafka a":      "a",
		"kafka-server-start -daemon a":               "", // the parent of a daemon
		"kafka-topics kafka-server-start a":          "",
		"moldau consume kafka-server-start a":        "",
		"kafka-run-class kafka.tools.X kafka.Kafka":  "",
		"moldau start --config a":                    "",
		"moldau":                                     "",
	} {
		if got := strings.Join(startArguments(strings.Fields(line)), " "); got != want {
			t.Errorf("%s: got %q, want %q", line, got, want)
		}
	}
}
