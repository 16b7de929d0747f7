package main

import (
	"fmt"
	"io"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sys/unix"
)

// inTerminal runs a command line in a pseudoterminal on which text has been typed, and returns the screen.
func (n *startedNode) inTerminal(t *testing.T, typed, line string) string {
	t.Helper()
	keyboard, err := os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer keyboard.Close()
	number, err := unix.IoctlGetInt(int(keyboard.Fd()), unix.TIOCGPTN)
	if err != nil || unix.IoctlSetPointerInt(int(keyboard.Fd()), unix.TIOCSPTLCK, 0) != nil {
		t.Fatalf("cannot unlock the terminal: %v", err)
	}
	terminal, err := os.OpenFile(fmt.Sprint("/dev/pts/", number), os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Fatal(err)
	}
	fmt.Fprint(keyboard, typed)
	run(append(split(line), "-b", n.kafka), terminal, terminal, terminal, func(string) string { return "" })
	terminal.Close()
	screen, _ := io.ReadAll(keyboard) // a closed terminal ends with an error
	return string(screen)
}

func TestConsumeSuggestsASchema(t *testing.T) {
	n := startNode(t, t.TempDir())
	defer n.stop()
	n.cli("\x00\x00\x00\x00\x01\x02x\n", "produce", "t")
	if got := n.inTerminal(t, "", "consume t -e"); !strings.Contains(got, "add --schema") {
		t.Errorf("got %q", got)
	}
}

func TestChangesThatDeleteRecords(t *testing.T) {
	n := startNode(t, t.TempDir())
	defer n.stop()
	check := func(got string, want ...string) {
		t.Helper()
		for _, text := range want {
			if !strings.Contains(got, text) {
				t.Errorf("got %s\nwant %q", got, text)
			}
		}
	}
	cli := func(line string) string { return n.cli("", split(line)...) }
	cli("topic create t -c retention.ms=unlimited")
	cli("topic create inherits")
	cli("topic create compacted -c cleanup.policy=compact")
	client, err := kgo.NewClient(kgo.SeedBrokers(n.kafka))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	const day = 24 * time.Hour
	for topic, ages := range map[string][]time.Duration{"t": {10 * day, 2 * day, 0}, "inherits": {2 * day, 0}, "compacted": {10 * day, 0}} {
		for _, age := range ages {
			err := client.ProduceSync(t.Context(), &kgo.Record{Topic: topic, Key: []byte("k"), Timestamp: time.Now().Add(-age)}).FirstErr()
			if err != nil {
				t.Fatal(err)
			}
		}
	}
	for line, want := range map[string]string{
		"t -c retention.ms=1d":                     "topic t: retention.ms changes from unlimited to 1 day, so old records are deleted: up to 2 of 3 records",
		"t -c retention.ms=30d":                    "no records would be deleted now",
		"t -d retention.ms":                        "to 7 days, so old records are deleted: up to 1 of 3 records",
		"t -c retention.bytes=1":                   "up to 3 of 3 records",
		"t -c retention.bytes=1GiB":                "no records would be deleted now",
		"t -c cleanup.policy=compact":              "so the added policy removes records\n",
		"t -c retention.ms=6M":                     "must be a duration such as 7d",
		"t -p 2 --format json":                     `"losses": []`,
		"compacted -c retention.ms=1d":             "no records would be deleted now",
		"compacted --append cleanup.policy=delete": "up to 1 of 2 records",
	} {
		check(cli("topic alter --dry-run "+line), want)
	}

	check(n.inTerminal(t, "", "topic create empty -c retention.ms=7"), "retention.ms=7 means 7 milliseconds", "created topic")
	check(n.inTerminal(t, "", "topic alter empty -c retention.ms=604800"), "means about 10.1 minutes", "altered topic")

	const declined = "changed nothing"
	check(n.inTerminal(t, "no\n", "topic alter t -c retention.ms=1d"), "up to 2 of 3 records", declined)
	check(n.inTerminal(t, "no\n", "config alter broker -c log.retention.ms=1d"), "topic inherits", "up to 1 of 2 records", declined)
	check(n.inTerminal(t, "no\n", "topic purge t --before 1"), "up to 1 record would", declined)
	check(n.inTerminal(t, "no\n", "topic delete t"), "up to 3 records would", declined)
	check(n.inTerminal(t, "", "topic describe t"), "partitions 1", "retention.ms=-1 (unlimited)")
	check(cli("topic describe t --format json"), `"startOffset": 0`, `"endOffset": 3`, `"localBytes": `)

	check(n.inTerminal(t, "no\n", "topic alter t -c retention.ms=30d"), "altered topic t")
	check(n.inTerminal(t, "yes\n", "topic alter t -c retention.ms=5d"), "up to 1 of 3 records", "altered topic t")
	check(cli("topic describe t"), "retention.ms=432000000\n")
	check(cli("topic alter inherits -c retention.ms=1d"), "altered topic inherits\n", "stderr: warning: topic inherits", "up to 1 of 2 records")
	check(n.inTerminal(t, "no\n", "topic delete t --yes"), "deleted topic t")
}
