package mirror

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/client/mirroring/mirrorinfo"
	"github.com/moldau/moldau/internal/testkit/wait"
)

// Two instances copy to an encrypted cluster. Everything follows, and the clients continue there.
func TestCutover(t *testing.T) {
	t.Parallel()
	key := filepath.Join(t.TempDir(), "master.key")
	must(t, os.WriteFile(key, []byte(strings.Repeat("5a", 32)), 0o600))
	from, to := start(t, "log.retention.hours=1000"), start(t, "moldau.encryption.key=file://"+key)
	from.create("orders", 2, "segment.ms=999999")
	from.create("table", 1, "cleanup.policy=compact", "internal.segment.bytes=200", "min.cleanable.dirty.ratio=0")
	from.create("private", 1)
	from.write("orders", 0, "a", "b", "c")
	from.write("orders", 1, "confidential")
	must(t, from.deleteRecords("orders", 0, 2))
	for i := range 20 {
		from.write("table", 0, fmt.Sprintf("k%d=%d", i%3, i), fmt.Sprintf("gone=%d", i))
	}
	from.write("table", 0, "gone=")
	wait.For(t, waitTimeout, func() error { return same(strings.HasPrefix(from.read("table", 0), "0:"), false) })
	aborted := from.begin("aborted")
	write(t, aborted, "orders", 0, "aborted")
	from.end(aborted, kgo.TryAbort)
	from.commit("billing", "orders", 0, 3)
	from.commit("local", "orders", 0, 3)

	first := runMirror(t, from, to, "topics.exclude=priv.*", "groups.exclude=local")
	second := runMirror(t, from, to, "topics.exclude=priv.*", "groups.exclude=local")
	awaitCopies(t, from, to, "orders", "table")
	wait.For(t, waitTimeout, func() error {
		return errors.Join(same(to.starts("orders"), []int64{2, 0}), same(to.committed("billing", "orders", 0), "3 note"), same(len(to.status().Instances), 2),
			same(to.config("orders", "retention.ms"), "3600000000"), same(to.config("orders", "segment.ms"), "999999"))
	})
	must(t, same(to.read("orders", 0), "2:c"))
	if err := tryWrite(t.Context(), to.newClient(), "orders", 1, "x"); !errors.Is(err, kerr.PolicyViolation) {
		t.Fatalf("a producer wrote to a mirror topic: %v", err)
	}
	if err := to.deleteRecords("orders", 1, 1); !errors.Is(err, kerr.PolicyViolation) {
		t.Fatalf("records were deleted from a mirror topic: %v", err)
	}
	out, _ := try(t, "config", "alter", "topic", "orders", "-b", to.address, "--delete", "moldau.mirror.state")
	contains(t, out, "Use moldau mirror promote")

	stop(t, first) // the other instance takes its partitions
	_, err := from.UpdatePartitions(t.Context(), 3, "orders")
	must(t, err)
	_, err = from.AlterTopicConfigs(t.Context(), []kadm.AlterConfig{{Op: kadm.DeleteConfig, Name: "segment.ms"}}, "orders")
	must(t, err)
	open := from.begin("open")
	for p := range int32(3) {
		write(t, open, "orders", p, "late")
	}
	awaitCopies(t, from, to, "orders")
	contains(t, rejected(t, "promote", from, to, "--wait", "0s"), "has an open transaction")
	from.end(open, kgo.TryCommit)
	wait.For(t, waitTimeout, func() error {
		status := to.status() // a report from before the commit has no lag either
		return errors.Join(same(to.config("orders", "segment.ms"), "604800000"), same(to.ends("orders"), []int64{7, 3, 2}),
			same(reportedEnds(status, "orders"), []int64{7, 3, 2}), same(status.Lag, mirrorinfo.Lag{State: mirrorinfo.Following}))
	})
	contains(t, operate(t, "status", from, to), "mirror default from "+from.address+": following, 1 instance, lag of 0 records and 0 s")
	contains(t, get(t, second.URL+"/metrics"), `moldau_mirror_partitions{mirror="default",state="following",topic="orders"} 3`, `moldau_mirror_lag_seconds{mirror="default",topic="table"} 0`)
	contains(t, operate(t, "verify", from, to), "in 4 partitions are equal")
	contains(t, operate(t, "promote", from, to, "--dry-run"), "would promote 2 topics")
	must(t, same(to.config("orders", "moldau.mirror.state"), "following"))

	stop(t, second) // only the promotion copies the last offset
	from.commit("billing", "orders", 0, 6)
	contains(t, operate(t, "promote", from, to), "promoted 2 topics")
	must(t, errors.Join(same(to.committed("billing", "orders", 0), "6 note"), same(to.committed("local", "orders", 0), "none <nil>"), same(to.config("private", "cleanup.policy"), "")))
	for range 4 { // these producers get the IDs and sequence numbers of the source's producers
		write(t, to.newClient(), "orders", 1, "new")
	}
	must(t, same(to.read("orders", 1), "0:confidential 1:late 4:new 5:new 6:new 7:new"))
	contains(t, operate(t, "verify", from, to), "in 4 partitions are equal")
	contains(t, operate(t, "status", from, to), ": promoted, 0 instances")
	must(t, to.node.Stop())
	segment, err := os.ReadFile(filepath.Join(to.node.Data, "orders-1", "00000000000000000000.log"))
	if must(t, err); strings.Contains(string(segment), "confidential") {
		t.Error("a copied record is not encrypted")
	}
}

// After a failover with lag, the former source follows the standby, and the clients move back.
func TestFailoverAndFailback(t *testing.T) {
	t.Parallel()
	primary, standby := start(t), start(t)
	primary.create("orders", 1)
	primary.create("payments", 1)
	primary.create("table", 1, "cleanup.policy=compact")
	primary.write("orders", 0, "a")
	primary.write("table", 0, "k=old")
	torn := primary.begin("torn")
	write(t, torn, "orders", 0, "torn")
	write(t, torn, "payments", 0, "half")
	all := runMirror(t, primary, standby)
	awaitCopies(t, primary, standby, "orders", "payments", "table")
	stop(t, all)
	primary.end(torn, kgo.TryCommit)
	primary.write("orders", 0, "lost")
	primary.write("table", 0, "k=lost")
	primary.commit("billing", "orders", 0, 4)
	standby.commit("billing", "orders", 0, 4)
	some := runMirror(t, primary, standby, "topics=payments")
	wait.For(t, waitTimeout, func() error { return same(standby.read("payments", 0), "0:half") })
	stop(t, some)

	contains(t, operate(t, "failover", primary, standby, "--dry-run"), "would abort the open transaction", "would move group billing in orders-0 from offset 4 to 2")
	must(t, same(standby.committed("billing", "orders", 0), "4 note"))
	contains(t, operate(t, "failover", primary, standby), "in orders-0 from offset 1; it arrived only in part, and may be committed in payments-0", "promoted 3 topics")
	standby.write("orders", 0, "b")
	standby.write("table", 0, "other=new")
	must(t, errors.Join(same(standby.read("orders", 0), "0:a 4:b"), same(standby.committed("billing", "orders", 0), "2 note")))

	saved := filepath.Join(t.TempDir(), "saved")
	contains(t, operate(t, "reverse", standby, primary, "--save", saved, "--dry-run"), "would reverse 3 topics and save 3 records")
	must(t, same(primary.read("orders", 0), "0:a 1:torn 3:lost"))
	contains(t, operate(t, "reverse", standby, primary, "--save", saved), "recreated topic table", "reversed 3 topics and saved 3 records")
	files, err := filepath.Glob(saved + "/*")
	must(t, errors.Join(err, same(len(files), 1)))
	text, err := os.ReadFile(files[0])
	must(t, err)
	contains(t, string(text), `"offset":1,`, `"value":"torn"`, `"key":null,"value":"lost"`, `"key":"k","value":"lost"`)
	must(t, errors.Join(same(primary.ends("orders"), []int64{1}), same(primary.committed("billing", "orders", 0), "1 note")))

	back := runMirror(t, standby, primary)
	awaitCopies(t, standby, primary, "orders", "payments", "table")
	must(t, errors.Join(same(primary.read("orders", 0), "0:a 4:b"), same(primary.read("table", 0), "0:old 2:new")))
	contains(t, operate(t, "verify", standby, primary), "5 records in 3 partitions are equal")
	contains(t, operate(t, "promote", standby, primary), "promoted 3 topics")
	stop(t, back)
	write(t, primary.newClient(), "orders", 0, "c")
	contains(t, rejected(t, "reverse", standby, primary, "--save", saved), "exchange the source and the target")
	contains(t, operate(t, "reverse", primary, standby, "--save", saved), "reversed 3 topics and saved 0 records")
	runMirror(t, primary, standby)
	awaitCopies(t, primary, standby, "orders")
	must(t, same(standby.read("orders", 0), "0:a 4:b 6:c"))
}

// A topic that was deleted by mistake returns from the standby, and the standby follows it again.
func TestDeletedTopicReturns(t *testing.T) {
	t.Parallel()
	primary, standby := start(t), start(t)
	primary.create("orders", 2, "retention.ms=123456789")
	primary.write("orders", 1, "a", "b")
	primary.commit("billing", "orders", 1, 1)
	runMirror(t, primary, standby)
	awaitCopies(t, primary, standby, "orders")
	wait.For(t, waitTimeout, func() error { return same(standby.committed("billing", "orders", 1), "1 note") })
	deleteTopic := func() {
		_, err := primary.DeleteTopic(t.Context(), "orders")
		must(t, err)
	}
	deleteTopic()
	save := "--save=" + t.TempDir()
	contains(t, rejected(t, "reverse", standby, primary, save), "run 'moldau mirror failover' for it first")
	back := runMirror(t, standby, primary, "name=back")
	wait.For(t, waitTimeout, func() error {
		return same(primary.status().Lag, mirrorinfo.Lag{State: mirrorinfo.Idle, Records: -1, Ms: -1})
	})
	contains(t, operate(t, "status", standby, primary), "idle, 1 instance, no topic is being copied")

	operate(t, "failover", primary, standby)
	primary.awaitReason("orders", mirrorinfo.Stopped, "run 'moldau mirror reverse'")
	contains(t, operate(t, "status", standby, primary), "stopped, 1 instance, lag of 3 records") // with the promotion's marker
	contains(t, get(t, back.URL+"/metrics"), `moldau_mirror_lag_records{mirror="back",topic="orders"} 3`)
	primary.create("orders", 1) // as a client might
	contains(t, rejected(t, "reverse", standby, primary, save), "the target has a newer topic with that name")
	deleteTopic()
	contains(t, operate(t, "reverse", standby, primary, save, "--dry-run"), "would recreate topic orders")
	contains(t, operate(t, "reverse", standby, primary, save), "recreated topic orders", "reversed 1 topic")
	operate(t, "promote", standby, primary)
	stop(t, back)
	write(t, primary.newClient(), "orders", 1, "c")
	must(t, errors.Join(same(primary.read("orders", 1), "0:a 1:b 4:c"), same(primary.config("orders", "retention.ms"), "123456789")))
	must(t, same(connect(t, primary.address).committed("billing", "orders", 1), "1 note"))

	standby.awaitReason("orders", mirrorinfo.Stopped, "run 'moldau mirror reverse'")
	if strings.Contains(rejected(t, "reverse", standby, primary, save), "delete") {
		t.Error("the message suggests deleting the topic with the newest records")
	}
	operate(t, "reverse", primary, standby, save)
	wait.For(t, waitTimeout, func() error { return same(standby.read("orders", 1), "0:a 1:b 4:c") })
}

func TestDryRunOfAPromotionNamesGroupsWithMembers(t *testing.T) {
	t.Parallel()
	from, to := start(t), start(t)
	from.create("orders", 1)
	from.write("orders", 0, "one")
	runMirror(t, from, to)
	awaitCopies(t, from, to, "orders")
	member := to.newClient(kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"), kgo.DisableAutoCommit())
	must(t, member.CommitRecords(t.Context(), member.PollFetches(t.Context()).Records()...))
	contains(t, operate(t, "promote", from, to, "--dry-run"), "group billing has members in the target")
}

// An offset in the truncated records must not survive a reversal because its group has a member.
func TestReversalAwaitsMembers(t *testing.T) {
	t.Parallel()
	primary, standby := start(t), start(t)
	primary.create("orders", 1)
	primary.write("orders", 0, "a")
	out := runMirror(t, primary, standby)
	awaitCopies(t, primary, standby, "orders")
	stop(t, out)
	primary.write("orders", 0, "lost", "lost")
	member := primary.newClient(kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"), kgo.DisableAutoCommit())
	wait.For(t, waitTimeout, func() error {
		must(t, member.CommitRecords(t.Context(), member.PollFetches(t.Context()).Records()...))
		return same(strings.HasPrefix(primary.committed("billing", "orders", 0), "3 "), true)
	})
	operate(t, "failover", primary, standby)
	save := "--save=" + t.TempDir()
	contains(t, operate(t, "reverse", standby, primary, save, "--dry-run"), "would wait, because group billing has members")
	contains(t, rejected(t, "reverse", standby, primary, save, "--wait=0s"), "would skip the records", "billing")
	must(t, same(primary.ends("orders"), []int64{3}))
	member.Close()
	contains(t, operate(t, "reverse", standby, primary, save), "moved group billing in orders-0 from offset 3 to 1")
}
