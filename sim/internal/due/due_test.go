package due

import (
	"fmt"
	"strings"
	"testing"

	"github.com/moldau/moldau/linearizability/history"
)

const nowMs = 1_000_000

// settings returns properties from name=value pairs. Other limits are unlimited.
func settings(pairs string) Settings {
	const defaults = "cleanup.policy=delete log.retention.check.interval.ms=7 log.cleaner.enable=true log.cleaner.backoff.ms=3 min.compaction.lag.ms=0 " +
		"min.cleanable.dirty.ratio=0.5 local.retention.ms=-2 local.retention.bytes=-2 remote.copy.lag.ms=0 moldau.share.redelivery.backoff.ms=0"
	return func(name string) string {
		for pair := range strings.FieldsSeq(pairs + " " + defaults) {
			if value, ok := strings.CutPrefix(pair, name+"="); ok {
				return value
			}
		}
		return "-1"
	}
}

func wantTasks(t *testing.T, tasks Tasks, want string) {
	t.Helper()
	var got []string
	for _, task := range tasks {
		got = append(got, fmt.Sprint(task.Kind, ":", task.WaitMs))
	}
	if strings.Join(got, " ") != want {
		t.Errorf("tasks %+v, want %q", tasks, want)
	}
}

// leader returns a log with two closed segments and an active one. Each has 100 bytes and the same key.
func leader(pairs string, timestamp int64) *Log {
	l := &Log{Settings: settings(pairs), Offsets: Offsets{0, 30, 30, 30}, Leading: true, InSync: true}
	for base := int64(0); base < l.End; base += 10 {
		l.Segments = append(l.Segments, Segment{
			Base: base, End: base + 10, Bytes: 100, Active: base == 20, FirstMs: timestamp, NewestMs: timestamp, Records: []Record{{Offset: base, Key: "k"}},
		})
	}
	return l
}

func TestLeaderMustFinishItsLoad(t *testing.T) {
	var tasks Tasks
	tasks.Log(&Log{Settings: settings(""), Leading: true, InSync: true, Loading: true}, Clock{})
	wantTasks(t, tasks, "coordinator-load:0")
}

func TestLogs(t *testing.T) {
	const past, future, tiered, compacted = nowMs - 100, 2 * nowMs, "remote.storage.enable=true ", "cleanup.policy=compact "
	for _, c := range []struct {
		settings  string
		timestamp int64
		uploaded  int
		want      string
	}{
		{"retention.ms=99", past, 0, "retention:7"},
		{"retention.ms=100", past, 0, ""},
		{"retention.ms=99", future, 0, ""},
		{"retention.ms=99", -1, 0, "retention:106"},
		{"retention.ms=99 moldau.retention.paused=true", past, 0, ""},
		{"retention.bytes=200", future, 0, "retention:7"},
		{"retention.bytes=201", past, 0, ""},
		{compacted + "retention.ms=1", past, 0, ""},
		{compacted + "min.cleanable.dirty.ratio=0.4", past, 0, "compaction:3"},
		{compacted + "min.cleanable.dirty.ratio=0.4 min.compaction.lag.ms=101", past, 0, ""},
		{compacted + "max.compaction.lag.ms=50", future, 0, "compaction:53"},
		{tiered, past, 1, "upload:0"},
		{tiered + "remote.log.copy.disable=true", past, 1, ""},
		{tiered + "remote.copy.lag.ms=200", past, 1, ""},
		{tiered + "remote.copy.lag.ms=200", future, 1, "upload:200"},
		{tiered + "moldau.tier.upload.ms=9", past, 2, "upload:9"},
		{tiered + "local.retention.bytes=0", past, 0, "upload:0"},
		{tiered + "retention.ms=50", future, 3, "local-retention:57"},
		{tiered + "retention.bytes=200", past, 2, "local-retention:7 remote-retention:0"},
		{tiered + "retention.bytes=201", past, 2, ""},
	} {
		t.Run(c.settings, func(t *testing.T) {
			l := leader(c.settings, c.timestamp)
			l.Remote = &Remote{Next: 10 * int64(c.uploaded), Objects: l.Segments[:c.uploaded]}
			var tasks Tasks
			tasks.Log(l, Clock{NowMs: nowMs})
			wantTasks(t, tasks, c.want)
		})
	}
}

func TestEachSubscribedPartitionNeedsAnOwner(t *testing.T) {
	all := []Partition{{Index: 0}, {Index: 1}}
	for owned, want := range []string{"assignment:6 assignment:6 member-expiry:5", "assignment:6 member-expiry:5", "member-expiry:5"} {
		var tasks Tasks
		g := &Group{Type: "share", Members: []Member{{Topics: []string{"t"}, Assigned: all[:owned]}}}
		tasks.Group(g, settings("share.session.timeout.ms=5 share.assignment.interval.ms=1"), Clock{}, func(string) []Partition { return all })
		wantTasks(t, tasks, want)
	}
}

func TestReaders(t *testing.T) {
	var r Readers
	after := func(op history.Op, want string) {
		t.Helper()
		op.Outcome = history.OutcomeOK
		r.Take(&op)
		var tasks Tasks
		tasks.Readers(&r, history.TopicPartition{}, leader("", 0), 0, func(string) Settings { return settings("share.record.lock.duration.ms=4") })
		wantTasks(t, tasks, want)
	}
	share := func(ack history.ShareAck) *history.Share {
		return &history.Share{Limit: 5, Records: []history.ShareRecord{{Count: 1, Ack: ack}}}
	}
	after(history.Op{Kind: history.KindFetch, Read: &history.Read{Position: 29}}, "delivery:0")
	after(history.Op{Kind: history.KindFetch, Read: &history.Read{Position: 29, Next: 30}}, "")
	after(history.Op{Kind: history.KindShareFetch, Share: share(0)}, "delivery:4 redelivery:4")
	after(history.Op{Kind: history.KindShareAck, Share: share(history.ShareRelease)}, "delivery:4 redelivery:4")
	after(history.Op{Kind: history.KindShareAck, Share: share(history.ShareAccept)}, "delivery:4")
}

func TestLogStoresRecordsInBothTiers(t *testing.T) {
	l := leader("", 0)
	l.Start, l.Remote, l.Segments = 20, &Remote{Objects: l.Segments[:2]}, l.Segments[2:]
	for offset := range l.End {
		if got := l.stores(offset, offset+1); got != (offset%10 == 0) {
			t.Errorf("offset %d is stored: %t", offset, got)
		}
	}
}

func TestUnusedOffsetsOfAGroupWithMembersExpire(t *testing.T) {
	var tasks Tasks
	g := &Group{Type: "classic", Members: []Member{{}}, Offsets: []Offset{{InUse: true}, {}}}
	tasks.Group(g, func(string) string { return "2" }, Clock{}, nil)
	wantTasks(t, tasks, "member-expiry:0 offset-expiry:4")
}

func TestOnlyANewResetCountsAsProgress(t *testing.T) {
	var c consumer
	for _, step := range []struct {
		position int64
		code     int16
		want     int
	}{{0, 1, 1}, {0, 1, 1}, {5, 0, 1}, {5, 1, 2}, {3, 1, 2}} {
		c.take(&history.Op{Code: step.code, Read: &history.Read{Position: step.position}})
		if c.advances != step.want {
			t.Errorf("%d advances after %+v", c.advances, step)
		}
	}
}

func TestAgenda(t *testing.T) {
	a := Agenda{HorizonMs: 10, SlackMs: 5}
	stuck, distant := Task{Text: "stuck", WaitMs: 10}, Task{Text: "distant", WaitMs: 11}
	a.Update(0, Tasks{{Text: "step 1"}, stuck, distant}, func(Kind) bool { return true })
	a.Update(9, Tasks{{Text: "step 2"}, stuck, distant}, func(Kind) bool { return false })
	if task, missed := a.Overdue(15); missed {
		t.Errorf("%v is overdue at the deadline", task)
	}
	if task, _ := a.Overdue(16); task != stuck {
		t.Errorf("%v is overdue, want %v", task, stuck)
	}
	a.Update(17, Tasks{distant}, func(Kind) bool { return true })
	if task, pending := a.Pending(); pending {
		t.Errorf("%v is pending beyond the horizon", task)
	}
}

// A log waits while the cleaner works on the segments of its broker's other logs, even after their tasks are done.
func TestCompactionWaitsForOtherLogs(t *testing.T) {
	var tasks Tasks
	for i, name := range []string{"waiting", "first", "on another broker"} {
		log := leader("cleanup.policy=compact log.cleaner.threads=1 min.cleanable.dirty.ratio=0.1 max.compaction.lag.ms=1e9", nowMs)
		log.Name = name
		log.Node = int32(i / 2)
		tasks.Log(log, Clock{NowMs: nowMs})
	}
	a := Agenda{HorizonMs: 10}
	a.Update(0, tasks, func(Kind) bool { return true })
	a.Update(1, tasks[:1], func(Kind) bool { return false })
	deadline := tasks[0].WaitMs + 6*segmentCleaningMs
	task, missed := a.Overdue(deadline)
	if missed {
		t.Errorf("%v is overdue at the deadline", task)
	}
	_, missed = a.Overdue(deadline + 1)
	if !missed {
		t.Error("nothing is overdue after the deadline")
	}
}

// A revocation has a deadline, and postpones only the work that depends on it.
func TestRevocation(t *testing.T) {
	group := &Group{Type: "consumer", Epoch: 2, Members: []Member{
		{ID: "revoking", Epoch: 1, Topics: []string{"t"}, Revoking: []Partition{{Index: 0}}, RebalanceMs: 100},
		{ID: "behind", Epoch: 1, Topics: []string{"t"}},
	}}
	var tasks Tasks
	tasks.assignment(group, 5, func(string) []Partition { return []Partition{{Index: 0}, {Index: 1}} })
	wantTasks(t, tasks, "assignment:100 assignment:5 assignment:105")
}
