package leader

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/coordinator/share/window"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/partition/groupconfig"
)

// accept accepts a range of offsets after the given time of work.
func (w *world) accept(ss *Session, first, last int, work time.Duration) {
	w.t.Helper()
	w.pass(work)
	w.wantAck(ss, acks(int64(first), slices.Repeat([]int8{window.Accept}, last-first+1)...), kafka.ErrNone)
}

// Members share one batch, each according to its own rate. The limit also applies if the member
// asks for fewer records, which would otherwise get it the rest of the batch.
func TestPacingSplitsBatch(t *testing.T) {
	run(t, config.Map{"moldau.share.pacing.enable": "true"}, func(w *world) {
		slow, fast := w.open("slow"), w.open("fast")
		two := func(f *Fetch) { f.MaxRecords, f.BatchSize = 2, 2 }
		w.produce(make([]string, 30)...)
		w.wantFetch(slow, "0-0#1")
		w.accept(slow, 0, 0, 5*time.Second)
		w.wantFetch(slow, "1-3#1")
		w.wantFetch(fast, "4-4#1")
		w.accept(fast, 4, 4, time.Millisecond)
		w.wantFetch(fast, "5-8#1", two)
		w.accept(fast, 5, 8, time.Millisecond)
		w.wantFetch(fast, "9-10#1", two, func(f *Fetch) { f.Exact = true })
		w.accept(fast, 9, 10, time.Millisecond)
		w.wantFetch(fast, "11-26#1", two)
		w.accept(fast, 11, 26, time.Millisecond)
		w.produce(make([]string, 30)...)
		w.wantFetch(fast, "27-29#1", two) // within its limit, a member gets the rest of a batch

		w.pass(time.Minute)
		w.wantFetch(slow, "1-1#2") // its locks have expired
	})
}

// franz-go fetches while the application works. If a job takes more than half of the lock duration, the lock
// of the next one would expire, and so would that of each later delivery.
func TestPacingWithholdsPrefetch(t *testing.T) {
	run(t, config.Map{"moldau.share.pacing.enable": "true"}, func(w *world) {
		a := w.open("a")
		w.produce(make([]string, 30)...)
		w.wantFetch(a, "0-0#1")
		w.wantFetch(a, "")
		w.accept(a, 0, 0, 20*time.Second)
		w.wantFetch(a, "1-1#1")
		w.pass(20 * time.Second)
		began := w.s.cfg.Clock.Mono()
		w.wantFetch(a, "", func(f *Fetch) { f.MaxWait = time.Minute })
		if waited := w.s.cfg.Clock.Mono().Sub(began); waited > time.Second {
			t.Errorf("an acknowledgement would wait %v behind the fetch", waited)
		}
		w.wantAck(a, acks(1, window.Renew), kafka.ErrNone)
		w.wantFetch(a, "2-2#1") // a member that renews its locks can hold several records
	})
}

// A record can wait behind the member's jobs from other brokers. The member must lose only its first locks,
// unless a setting names their duration.
func TestLocksGrowForLateMember(t *testing.T) {
	for name, c := range map[string]struct {
		group, broker config.Map
		want          string
	}{
		"defaults":     {want: "0-0#1 0-0#2 1-1#1 2-2#1"},
		"group's lock": {group: config.Map{"share.record.lock.duration.ms": "30000"}},
		"default lock": {broker: config.Map{"group.share.record.lock.duration.ms": "30000"}},
		"longest lock": {broker: config.Map{"group.share.max.record.lock.duration.ms": "30000"}},
		"no pacing":    {group: config.Map{"moldau.share.pacing.enable": "false"}},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, config.Map{"moldau.share.pacing.enable": "true"}, func(w *world) {
				w.configure(metaimage.ResourceGroup, "g", c.group)
				w.s.configs = groupconfig.New(1, c.broker)
				w.produce(make([]string, 4)...)
				a, got := w.open("a"), []string{}
				for range 4 {
					got = append(got, w.fetch(a, func(f *Fetch) { f.MaxRecords, f.Exact = 1, true }))
					w.pass(45 * time.Second)
					w.s.Acknowledge(a, acks(int64(got[len(got)-1][0]-'0'), window.Accept), nil)
				}
				if want := cmp.Or(c.want, "0-0#1 0-0#2 0-0#3 0-0#4"); strings.Join(got, " ") != want {
					t.Errorf("fetched %s, want %s", got, want)
				}
			})
		})
	}
}

// Each delivery can go to another member that is late for the first time. The last one must outlast a poll of
// five minutes, but a job that hangs must still reach the delivery limit.
func TestLocksGrowWithDeliveries(t *testing.T) {
	run(t, config.Map{"moldau.share.pacing.enable": "true", "share.delivery.count.limit": "6"}, func(w *world) {
		w.s.configs = groupconfig.New(1, config.Map{}) // allows more sessions
		w.produce("job")
		idle := w.open("idle")
		for i, seconds := range []time.Duration{30, 60, 120, 240, 480, 480} {
			w.wantFetch(w.open(fmt.Sprint(i)), fmt.Sprint("0-0#", i+1))
			w.pass((seconds - 2) * time.Second)
			w.wantFetch(idle, "")
			w.pass(time.Second)
		}
		w.wantStoredStart(1)
	})
}
