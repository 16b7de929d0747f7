package policy

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/moldau/moldau/internal/client/balance"
)

// noon is a Monday.
const noon = 1798459200000

func config() *Config {
	return &Config{Actions: []Kind{DeadBroker, FullDisk, NewBroker}, Zone: time.UTC, DeadAfter: time.Hour, NewAfter: time.Minute, Backoff: time.Minute, RemovedFor: time.Hour}
}

// even returns twelve partitions of 10 GB with two replicas on four brokers with disks of 200 GB.
func even() balance.Cluster {
	var c balance.Cluster
	for id := range int32(4) {
		c.Brokers = append(c.Brokers, balance.Broker{ID: id, CapacityBytes: 200e9})
		c.Dirs = append(c.Dirs, balance.Dir{Broker: id, Path: "/a", CapacityBytes: 200e9, UsedBytes: 60e9})
	}
	for i := range int32(12) {
		replicas := []int32{i % 4, (i + 1) % 4}
		c.Partitions = append(c.Partitions, balance.Partition{Topic: "t", Partition: i, Replicas: replicas, Leader: replicas[0], Bytes: 10e9})
		for _, id := range replicas {
			c.Dirs[id].Partitions = append(c.Dirs[id].Partitions, int(i))
		}
	}
	return c
}

func grown() balance.Cluster {
	c, _ := even().Grow(1, "")
	return c
}

func down(c balance.Cluster, ids ...int32) balance.Cluster {
	c, _, _ = c.Lose(ids)
	c, _ = c.Mark(ids, func(b *balance.Broker) { b.Drain = false })
	return c
}

// filled returns a cluster in which other files fill the disks of the given brokers to 85%.
func filled(ids ...int32) balance.Cluster {
	c := even()
	for _, id := range ids {
		c.Brokers[id].OtherBytes, c.Dirs[id].UsedBytes = 110e9, 170e9
	}
	return c
}

func seen(c balance.Cluster, d time.Duration) View { return View{}.Next(c, 0, 0).Next(c, 0, d) }

func TestDecisions(t *testing.T) {
	night, _ := ParseWindow("22:00-06:00")
	twoDisks := filled(0)
	twoDisks.Dirs = append(twoDisks.Dirs, balance.Dir{Broker: 0, Path: "/b", CapacityBytes: 200e9})
	skewed := even()
	skewed.Partitions[0].Bytes, skewed.Partitions[4].Bytes = 40e9, 40e9
	failed := State{History: []Task{{Outcome: Failed, EndMs: noon - 1000}}}
	for _, test := range []struct {
		name   string
		view   View
		state  State
		change func(*Config)
		want   string // a pattern for kind, moves, wait and obstacle of the first finding
	}{
		{name: "balanced", view: seen(even(), time.Hour), want: "^none"},
		{name: "new", view: seen(grown(), time.Minute), want: `^new-broker [45] wait= blocked=$`},
		{name: "just started", view: seen(grown(), time.Second), want: "^none"},
		{name: "removed", view: seen(grown(), time.Hour), state: State{RemovedMs: map[int32]int64{4: noon - 1000}}, want: "^none"},
		{name: "removed long ago", view: seen(grown(), time.Hour), state: State{RemovedMs: map[int32]int64{4: 1}}, want: "^new-broker"},
		{name: "excluded", view: seen(grown(), time.Hour), change: func(c *Config) { c.Excluded = regexp.MustCompile("t") }, want: "^none"},
		{name: "new during an outage", view: seen(down(grown(), 1), time.Minute), want: "^new-broker .*a broker is offline"},
		{name: "restarting", view: seen(down(even(), 1), 59*time.Minute), want: "^none"},
		{name: "failed again", view: seen(down(even(), 1), time.Hour).Next(even(), 0, time.Hour).Next(down(even(), 1), 0, time.Hour), want: "^none"},
		{name: "dead", view: seen(down(even(), 1), time.Hour), want: `^dead-broker 6 wait= blocked=$`},
		{name: "maintenance", view: seen(down(even(), 1), time.Hour), state: State{Maintenance: []int32{1}}, want: "^none"},
		{name: "outage", view: seen(down(even(), 1, 3), time.Hour), want: "^dead-broker 0 .*too many"},
		{name: "full", view: seen(filled(0), 0), want: `^full-disk 2 wait= blocked=$`},
		{name: "one of two disks full", view: seen(twoDisks, 0), want: `^full-disk 2 wait= blocked= dir=/b$`},
		{name: "all full", view: seen(filled(0, 1, 2, 3), 0), want: "^full-disk 0 .*no other broker"},
		{name: "skewed", view: seen(skewed, time.Hour), want: "^none"},
		{name: "imbalance", view: seen(skewed, time.Hour), change: func(c *Config) { c.Actions = Kinds() }, want: `^imbalance \d+ wait= `},
		{name: "propose", view: seen(filled(0), 0), change: func(c *Config) { c.ProposeOnly = true }, want: "^full-disk 2 .*only proposes"},
		{name: "closed", view: seen(filled(0), 0), change: func(c *Config) { c.Windows = []Window{night} }, want: "window is closed"},
		{name: "exempt", view: seen(filled(0), 0), change: func(c *Config) { c.Windows, c.Exempt = []Window{night}, []Kind{FullDisk} }, want: "wait= "},
		{name: "other zone", view: seen(filled(0), 0), change: func(c *Config) { c.Windows, c.Zone = []Window{night}, time.FixedZone("", 11*3600) }, want: "wait= "},
		{name: "backoff", view: seen(filled(0), 0), state: failed, want: "previous task failed"},
	} {
		c, got := config(), "none"
		if test.change != nil {
			test.change(c)
		}
		if findings := c.Findings(test.view, test.state, noon); len(findings) > 0 {
			f := findings[0]
			got = fmt.Sprintf("%s %d wait=%s blocked=%s", f.Kind, len(f.Moves), c.Wait(f, test.view, test.state, noon), f.Blocked)
			if len(f.Moves) > 0 && f.Moves[0].Dirs != nil {
				got += " dir=" + f.Moves[0].Dirs[0]
			}
		}
		if !regexp.MustCompile(test.want).MatchString(got) {
			t.Errorf("%s: got %q, want %s", test.name, got, test.want)
		}
	}
}

// A fill that its window interrupts continues in the next window, although the broker is no longer empty.
func TestInterruptedFillContinues(t *testing.T) {
	c, s, v := config(), State{}, seen(grown(), time.Hour)
	day, _ := ParseWindow("Mon 09:00-13:00")
	c.Windows = []Window{day}
	f := c.Choose(c.Findings(v, s, noon), v, s, noon)
	if err := s.Start(Task{ID: "a", Kind: f.Kind, Brokers: f.Brokers, Automatic: true, Executor: "x"}); err != nil {
		t.Fatal(err)
	}
	if err := s.Start(Task{ID: "b"}); !errors.Is(err, ErrBusy) {
		t.Errorf("a second task got %v", err)
	}
	const hour = 3_600_000
	if early, late := c.Interrupt(nil, v, s, noon), c.Interrupt(nil, v, s, noon+hour); early != "" || late == "" {
		t.Errorf("the task is interrupted by %q in the window, and by %q after it", early, late)
	}
	dead := seen(down(grown(), 1), time.Hour)
	if reason := c.Interrupt(c.Findings(dead, s, noon), dead, s, noon); !strings.Contains(reason, "broker 1 is offline") {
		t.Errorf("a dead broker interrupts the task with %q", reason)
	}
	if err := s.End("deposed", Completed, "", noon); !errors.Is(err, ErrSuperseded) {
		t.Errorf("a deposed run got %v", err)
	}
	if err := s.End("x", Stopped, "", noon+hour); err != nil {
		t.Fatal(err)
	}
	v = seen(grown().Apply(f.Plan.Moves[:3]), time.Hour)
	const nextWeek = noon + 7*24*hour
	if next := c.Choose(c.Findings(v, s, nextWeek), v, s, nextWeek); next == nil || next.Kind != NewBroker {
		t.Errorf("the next window starts %+v", next)
	}
}

func TestWindows(t *testing.T) {
	for text, want := range map[string]string{ // at Monday 03:00, Monday 12:00, Friday 23:00 and Saturday 03:00
		"22:00-06:00": "x-xx", " mon-FRI  22:00 - 06:00 ": "--xx", "Sat-Sun": "---x", "Fri-Mon 0:00-12:00": "x--x", "Monday 12:00-24:00": "-x--",
		"": "error", "Mo": "error", "25:00-26:00": "error", "10:00": "error", "10:00-10:00": "error", "Mon Tue": "error",
	} {
		got := "error"
		if w, err := ParseWindow(text); err == nil {
			got = ""
			for _, hours := range []time.Duration{-9, 0, 4*24 + 11, 5*24 - 9} {
				got += map[bool]string{true: "x", false: "-"}[w.contains(time.UnixMilli(noon).UTC().Add(hours*time.Hour))]
			}
		}
		if got != want {
			t.Errorf("%q: got %s, want %s", text, got, want)
		}
	}
}

func TestTasksDoNotWaitForDeadBrokers(t *testing.T) {
	c, long := config(), seen(down(grown(), 1), time.Hour)
	if got := c.Dead(long, State{}); !slices.Equal(got, []int32{1}) {
		t.Errorf("dead brokers: %v", got)
	}
	if got := slices.Concat(c.Dead(seen(down(grown(), 1), 0), State{}), c.Dead(long, State{Maintenance: []int32{1}})); len(got) > 0 {
		t.Errorf("brokers that may return are dead: %v", got)
	}
}

func TestCheckDemotion(t *testing.T) {
	for _, x := range []struct {
		racks           []string
		ids             []int32
		fixed, rejected bool
	}{
		{ids: []int32{1}},
		{racks: []string{"a"}, ids: []int32{1}, rejected: true},
		{racks: []string{"a"}, ids: []int32{1}, fixed: true},
		{racks: []string{"a"}, ids: []int32{2}},
		{racks: []string{"a", "b"}, ids: []int32{1}},
		{racks: []string{"a", "b"}, ids: []int32{1, 2}, rejected: true},
	} {
		c := balance.Cluster{
			Brokers:    []balance.Broker{{ID: 1, Rack: "a"}, {ID: 2, Rack: "b"}, {ID: 3, Rack: "c"}},
			Partitions: []balance.Partition{{Topic: "t", Replicas: []int32{1, 2, 3}, Leader: 1, LeaderRacks: x.racks, Fixed: x.fixed}},
		}
		err := CheckDemotion(c, x.ids)
		if (err != nil) != x.rejected {
			t.Errorf("%+v: got %v", x, err)
		}
	}
}
