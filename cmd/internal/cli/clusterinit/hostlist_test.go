package clusterinit

import (
	"fmt"
	"strings"
	"testing"
)

func TestParseHosts(t *testing.T) {
	for list, want := range map[string]string{
		"hosts.txt":                          "looks like a file",
		"hostlist.go":                        "looks like a file",
		"hosts.txt.":                         "[hosts.txt] <nil>",
		"10.0.0.1 kafka1\n10.0.0.2 kafka2\n": `"10.0.0.1 kafka1" looks like a line of a hosts file`,
		"kafka1\t2001:db8::1":                "a line of a hosts file",
		"10.0.0.1\r\nkafka2\r\n":             "[10.0.0.1 kafka2] <nil>",
		"10.0.0.1, kafka2":                   "[10.0.0.1 kafka2] <nil>",
		"10.0.0.1 10.0.0.2":                  "[10.0.0.1 10.0.0.2] <nil>",
	} {
		if got := fmt.Sprintln(parseHosts([]string{list})); !strings.Contains(got, want) {
			t.Errorf("%q: got %s, want %s", list, got, want)
		}
	}
}
