package consumer_test

import (
	"fmt"
	"reflect"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/moldau/moldau/broker/kafka"
)

// client is a consumer of the topic "t" that revokes partitions only when it is made to.
type client struct {
	name            string
	restarts        int
	static, regex   bool
	epoch           int32
	assigned, owned []int32
}

func (c *client) id() string { return fmt.Sprint(c.name, c.restarts) }

func (c *client) fields(r *heartbeat) {
	if c.static {
		r.InstanceID = &c.name
	}
	if r.SubscribedTopicRegex = new(""); c.regex {
		matching("t.*")(r)
	}
}

// beat sends a heartbeat. The client does not see the response if it is lost.
func (c *client) beat(w *world, lost bool) {
	resp := w.beat(c.id(), c.epoch, c.owned, c.fields)
	switch code := kafka.ErrorCode(resp.ErrorCode); {
	case lost, code == kafka.ErrUnreleasedInstanceID:
	case code == kafka.ErrUnknownMemberID:
		c.epoch, c.assigned, c.owned = 0, nil, nil
	case code != kafka.ErrNone:
		w.t.Fatalf("%s in epoch %d: %v", c.id(), c.epoch, code)
	default:
		c.epoch, c.assigned = resp.MemberEpoch, nil
		for _, t := range resp.Assignment.Topics {
			c.assigned = t.Partitions
		}
		c.owned = slices.Compact(slices.Sorted(slices.Values(slices.Concat(c.owned, c.assigned))))
	}
}

// Members join, leave, die, lose responses and revoke late, while the coordinator is reloaded from a
// compacted log. No partition ever has two owners, and the group finally converges.
func TestModel(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := newWorld(t, "group.consumer.assignment.interval.ms="+rapid.SampledFrom([]string{"0", "1000"}).Draw(t, "interval"))
		clients := []*client{{name: "a"}, {name: "b"}, {name: "c", static: true}, {name: "d", regex: true}}
		pick := func() *client { return clients[rapid.IntRange(0, len(clients)-1).Draw(t, "client")] }
		restart := func(c *client) { *c = client{name: c.name, restarts: c.restarts + 1, static: c.static, regex: c.regex} }
		t.Repeat(map[string]func(*rapid.T){
			"beat":        func(*rapid.T) { pick().beat(w, false) },
			"beat again":  func(*rapid.T) { pick().beat(w, false) },
			"lose":        func(*rapid.T) { c := pick(); c.beat(w, true); c.beat(w, false) },
			"revoke":      func(*rapid.T) { c := pick(); c.owned = c.assigned },
			"resubscribe": func(*rapid.T) { c := pick(); c.regex = !c.regex },
			"die":         func(*rapid.T) { restart(pick()) },
			"leave": func(*rapid.T) {
				c, epoch := pick(), int32(-1)
				if c.static {
					epoch = -2
				}
				w.beat(c.id(), epoch, nil, c.fields)
				restart(c)
			},
			"pass": func(t *rapid.T) { w.pass(time.Duration(rapid.IntRange(1, 25).Draw(t, "seconds")) * time.Second) },
			"grow": func(*rapid.T) { w.setTopic("t", w.topics["t"]+1) },
			"reload": func(t *rapid.T) {
				if rapid.Bool().Draw(t, "compact") {
					w.compact()
				}
				live, counts := w.describe(), w.machine.Census()
				if w.reload(); !reflect.DeepEqual(w.describe(), live) || !slices.Equal(w.machine.Census(), counts) {
					t.Fatalf("live %+v\nloaded %+v", live, w.describe())
				}
			},
			"": func(*rapid.T) { checkOwners(w, clients) },
		})
		for range 20 {
			for _, c := range clients {
				c.owned = c.assigned
				c.beat(w, false)
			}
			w.pass(5 * time.Second)
		}
		w.wantListed("consumer Stable")
		if n := checkOwners(w, clients); n != w.topics["t"] {
			t.Fatalf("%d of %d partitions are owned", n, w.topics["t"])
		}
	})
}

// checkOwners fails if two clients that are still members own the same partition. It returns the
// number of owned partitions.
func checkOwners(w *world, clients []*client) int {
	members := map[string]bool{}
	for _, mb := range w.describe().Members {
		members[mb.MemberID] = true
	}
	owners := map[int32]string{}
	for _, c := range clients {
		for _, p := range c.owned {
			if !members[c.id()] {
				break
			}
			if other, taken := owners[p]; taken {
				w.t.Fatalf("partition %d belongs to %s and to %s", p, other, c.id())
			}
			owners[p] = c.id()
		}
	}
	return len(owners)
}
