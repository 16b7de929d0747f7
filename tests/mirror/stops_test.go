package mirror

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/moldau/moldau/internal/client/mirroring/mirrorinfo"
	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/wait"
)

// While the mirror is down, the source loses records in every way. Each partition stops, and nothing
// is appended to it.
func TestNothingIsSkippedSilently(t *testing.T) {
	t.Parallel()
	from, to := start(t), start(t)
	topics := []string{"recreated", "overtaken", "shorter", "regrown", "intact"}
	for _, topic := range append(topics, "taken") {
		from.create(topic, 1)
		from.write(topic, 0, "a")
	}
	to.create("taken", 1)
	restart := func(data string) {
		from.node = node.Start(t, options(t, data, from.address, nil))
		from.client.Close()
		*from = cluster{t: t, node: from.node, address: from.address}
		from.client = from.newClient()
		from.Client = connect(t, from.address).Client
	}
	older := filepath.Join(t.TempDir(), "older")
	must(t, errors.Join(from.node.Stop(), os.CopyFS(older, os.DirFS(from.node.Data))))
	restart(from.node.Data)
	from.write("shorter", 0, "b")
	from.write("regrown", 0, "b")
	first := runMirror(t, from, to)
	awaitCopies(t, from, to, topics...)
	must(t, from.node.Stop())
	to.awaitReason("intact", mirrorinfo.Retrying, "source")
	stop(t, first)
	to.awaitReason("intact", mirrorinfo.Unattended, "")

	restart(older)
	from.write("regrown", 0, "other")
	contains(t, rejected(t, "promote", from, to, "--topics", "regrown"), "has other records than its source at offset 1")
	from.write("regrown", 0, "c")
	_, err := from.DeleteTopic(t.Context(), "recreated")
	must(t, err)
	from.create("recreated", 1)
	write(t, from.newClient(), "recreated", 0, "x", "y", "z")
	from.write("overtaken", 0, "b", "c")
	from.write("overtaken", 0, "d")
	must(t, from.deleteRecords("overtaken", 0, 3))
	from.write("intact", 0, "b")

	second := runMirror(t, from, to)
	to.awaitReason("recreated", mirrorinfo.Stopped, "deleted and created again")
	to.awaitReason("overtaken", mirrorinfo.Stopped, "deleted the offsets 1 to 2 before they were copied")
	to.awaitReason("shorter", mirrorinfo.Stopped, "truncated to offset 1")
	to.awaitReason("regrown", mirrorinfo.Stopped, "truncated")
	awaitCopies(t, from, to, "intact")
	must(t, same([]string{to.read("recreated", 0), to.read("overtaken", 0), to.read("shorter", 0), to.read("regrown", 0), to.read("taken", 0)}, []string{"0:a", "0:a", "0:a 1:b", "0:a 1:b", ""}))
	wait.For(t, waitTimeout, func() error { return same(len(to.status().Problems), 1) })
	contains(t, operate(t, "status", from, to, "--partitions"), "the target has its own topic with that name", ": stopped, ")
	contains(t, get(t, second.URL+"/metrics"), `moldau_mirror_partitions{mirror="default",state="stopped",topic="overtaken"} 1`, `moldau_mirror_problems{mirror="default"} 1`)
	contains(t, rejected(t, "verify", from, to), "regrown-0: the records at offset 1 differ", "the clusters differ in 4 of 5 partitions")

	contains(t, operate(t, "resume", from, to, "--dry-run"), "would skip the offsets 1 to 2 of overtaken-0")
	contains(t, operate(t, "resume", from, to), "resumed 1 partition")
	_, err = to.DeleteTopics(t.Context(), "recreated", "taken")
	must(t, err)
	awaitCopies(t, from, to, "overtaken", "recreated", "taken")
	must(t, errors.Join(same(to.read("overtaken", 0), "3:d"), same(to.read("recreated", 0), "0:x 1:y 2:z")))

	stop(t, second)
	other := start(t)
	other.create("intact", 1)
	other.write("intact", 0, "1", "2", "3")
	runMirror(t, other, to)
	to.awaitReason("intact", mirrorinfo.Stopped, "cluster ID changed")
}

// lose corrupts the batch with a value in partition 0, and accepts its loss.
func (c *cluster) lose(topic, value string) {
	t := c.t
	t.Helper()
	name := filepath.Join(c.node.Data, topic+"-0", "00000000000000000000.log")
	var position int
	wait.For(t, waitTimeout, func() error {
		raw, err := os.ReadFile(name)
		position = bytes.Index(raw, []byte(value))
		return errors.Join(err, same(position >= 0, true))
	})
	segment, err := os.OpenFile(name, os.O_WRONLY, 0)
	must(t, err)
	_, err = segment.WriteAt([]byte("rotten"), int64(position))
	must(t, errors.Join(err, segment.Close()))
	moldau(t, "topic", "verify", topic, "--accept-loss", "-b", c.address)
}

// The source drops a corrupt batch that the mirror has copied last. The target keeps it, and the user is told.
func TestAcceptedLossIsReported(t *testing.T) {
	t.Parallel()
	from, to := start(t), start(t)
	from.create("orders", 1)
	from.write("orders", 0, "kept")
	from.write("orders", 0, "precious")
	first := runMirror(t, from, to)
	awaitCopies(t, from, to, "orders")
	stop(t, first)
	from.lose("orders", "precious")

	const report = "only the mirror topic has the record at offset 1 of partition orders-0"
	contains(t, operate(t, "promote", from, to, "--dry-run"), report)
	from.write("orders", 0, "later")
	runMirror(t, from, to)
	awaitCopies(t, from, to, "orders")
	wait.Contains(t, waitTimeout, report, func() string { return fmt.Sprint(to.status().Problems) })
	must(t, same([]string{from.read("orders", 0), to.read("orders", 0)}, []string{"0:kept 2:later", "0:kept 1:precious 2:later"}))
}

// Compaction does not explain the loss of a value at the end of the log.
func TestPromotionReportsALossInACompactedTopic(t *testing.T) {
	t.Parallel()
	from, to := start(t), start(t)
	from.create("orders", 1, "cleanup.policy=compact")
	from.write("orders", 0, "a=kept")
	from.write("orders", 0, "b=precious")
	mirror := runMirror(t, from, to)
	awaitCopies(t, from, to, "orders")
	stop(t, mirror)
	from.lose("orders", "precious")
	contains(t, operate(t, "promote", from, to), "only the mirror topic has the record at offset 1 of partition orders-0")
	out, _ := try(t, "mirror", "verify", "--from", from.address, "--to", to.address)
	contains(t, out, "the record at offset 1 is the value of its key in only one cluster")
}

// Later records explain a batch that the source no longer has only if they replace its values.
func TestResumingMirrorReportsALossInACompactedTopic(t *testing.T) {
	t.Parallel()
	from, to := start(t), start(t)
	later := map[string]string{"a-replaced": "b=later", "b-lost": "c=later"}
	for topic := range later {
		from.create(topic, 1, "cleanup.policy=compact")
		from.write(topic, 0, "a=kept")
		from.write(topic, 0, "b=precious")
	}
	first := runMirror(t, from, to)
	awaitCopies(t, from, to, "a-replaced", "b-lost")
	stop(t, first)
	for topic, record := range later {
		from.lose(topic, "precious")
		from.write(topic, 0, record)
	}
	runMirror(t, from, to)
	awaitCopies(t, from, to, "a-replaced", "b-lost")
	problems := func() string { return fmt.Sprint(to.status().Problems) }
	wait.Contains(t, waitTimeout, "only the mirror topic has the record at offset 1 of partition b-lost-0", problems)
	from.write("a-replaced", 0, "d=last")
	awaitCopies(t, from, to, "a-replaced")
	must(t, same(strings.Contains(problems(), "a-replaced"), false))
}

func TestInvalidCommands(t *testing.T) {
	t.Parallel()
	c := start(t)
	for line, want := range map[string]string{
		"run --listen 127.0.0.1:0":                                               "no source cluster given",
		"run --listen 127.0.0.1:0 --from ADDR --topics *":                        "must be a regular expression",
		"run --listen 127.0.0.1:0 --from ADDR --name a/b":                        "invalid mirror name",
		"run --listen 127.0.0.1:0 --from ADDR --set source.ssl.keystor.type=PEM": "resembles a security setting",
		"promote --from ADDR --topics 'a'":                                       "no topic name contains",
		"promote":                                                                "no source cluster given",
		"promote --from ADDR":                                                    "the same cluster",
		"failover":                                                               "no mirror topic matches",
		"failover -b ADDR":                                                       "use one of them",
		"status --topics (":                                                      "must be a regular expression",
	} {
		out, err := try(t, strings.Fields(strings.ReplaceAll(fmt.Sprintf("mirror %s --to ADDR", line), "ADDR", c.address))...)
		if err == nil || !strings.Contains(out, want) {
			t.Errorf("%s: %v: %s", line, err, out)
		}
	}
}

// A list selects what it selects in MirrorMaker's files, and a promotion names what it leaves behind.
func TestTopicsThatAreNotCopied(t *testing.T) {
	t.Parallel()
	from, to := start(t), start(t)
	for _, topic := range []string{"orders", "private", "secret"} {
		from.create(topic, 1)
	}
	instance := runMirror(t, from, to, "topics.exclude=secret, priv.{1,3}")
	awaitCopies(t, from, to, "orders")
	stop(t, instance)
	from.create("late", 1)
	contains(t, operate(t, "promote", from, to), "warning: these topics of the source have no mirror topic and are not promoted: late, private, secret\n", "promoted 1 topic")
}
