package pace

import (
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/moldau/moldau/broker/coordinator/share/window"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/clock"
)

const lock = 30 * time.Second

var jobs = kafka.TopicPartition{Topic: kafka.UUID{0: 1}}

// member consumes an endless backlog.
type member struct {
	Pacer
	now  clock.Mono
	next int64
}

// fetch acquires as many records as the limit allows, up to 500.
func (m *member) fetch() window.Range {
	r := window.Range{First: m.next, Last: m.next + min(m.Limit(m.now), 500) - 1}
	m.next = r.Last + 1
	m.Delivered([]Delivery{{jobs, []window.Acquired{{Range: r}}}}, lock, m.now)
	return r
}

func (m *member) ack(after time.Duration, r window.Range, types ...int8) {
	m.now = m.now.Add(after)
	m.Acknowledged(jobs, []window.Ack{{Range: r, Types: types}}, lock, m.now)
}

// polls runs n polls that each take a fixed time and a time per record. It returns their sizes.
func (m *member) polls(n int, fixed, each time.Duration) (sizes []int64) {
	for range n {
		r := m.fetch()
		sizes = append(sizes, r.Last-r.First+1)
		m.ack(fixed+each*time.Duration(r.Last-r.First+1), r, window.Accept)
	}
	return sizes
}

func want(t *testing.T, got []int64, sizes ...int64) {
	t.Helper()
	if !slices.Equal(got, sizes) {
		t.Errorf("polls of %v records, want %v", got, sizes)
	}
}

func TestLimitFollowsRate(t *testing.T) {
	want(t, new(member).polls(7, time.Millisecond, time.Microsecond), 1, 4, 16, 64, 256, 500, 500)
	want(t, new(member).polls(6, 0, 10*time.Millisecond), 1, 4, 16, 64, 100, 100)
	want(t, new(member).polls(4, 0, 200*time.Millisecond), 1, 4, 8, 8)
	want(t, new(member).polls(3, 0, 5*time.Second), 1, 3, 3)
	want(t, new(member).polls(3, 0, 25*time.Second), 1, 1, 1)
}

func TestFixedCostOfPollsDoesNotLimit(t *testing.T) {
	var m member
	want(t, m.polls(6, 3*time.Second, 0), 1, 4, 16, 64, 256, 500)
	m.polls(1, time.Millisecond, 0)
	want(t, m.polls(3, 3*time.Second, 0), 500, 500, 500)
}

func TestLimitFalls(t *testing.T) {
	var m member
	m.polls(6, time.Millisecond, 0)
	want(t, m.polls(3, 0, 50*time.Millisecond), 500, 300, 300)
	want(t, m.polls(5, 0, time.Second), 300, 1, 4, 8, 8) // the first locks expire
}

func TestExpiredLocksKeepHalfOfCompletedRecords(t *testing.T) {
	var m member
	m.polls(3, time.Millisecond, 0)
	r := m.fetch()
	m.ack(time.Second, window.Range{First: r.First, Last: r.First + 19}, window.Accept)
	want(t, []int64{m.Limit(m.now), m.Limit(m.now.Add(lock))}, 64, 10)
}

func TestRenewalsAllowLongRounds(t *testing.T) {
	var m member
	for range 2 {
		r := m.fetch()
		m.ack(20*time.Second, r, window.Renew)
		m.ack(20*time.Second, r, window.Accept)
	}
	want(t, []int64{m.Limit(m.now)}, 16)
}

func TestOnlyMeasuredRecordsCount(t *testing.T) {
	var m member
	m.polls(1, time.Millisecond, 0)
	first, second := m.fetch(), m.fetch()
	m.ack(0, second, window.Accept)
	other := kafka.TopicPartition{Topic: jobs.Topic, Partition: 1}
	m.Acknowledged(other, []window.Ack{{Range: first, Types: []int8{window.Accept}}}, lock, m.now)
	m.Failed(other, m.now)
	m.ack(0, first, window.Accept, window.Release, window.Renew, window.Reject)
	want(t, []int64{m.Limit(m.now)}, 4)
	m.ack(0, window.Range{First: first.First + 2, Last: first.First + 2}, window.Accept)
	want(t, []int64{m.Limit(m.now)}, 16)
}

func TestLostPartitionKeepsLimit(t *testing.T) {
	var m member
	m.polls(2, time.Millisecond, 0)
	m.fetch()
	m.Failed(jobs, m.now)
	want(t, []int64{m.Limit(m.now.Add(lock))}, 16)
}

// A member with constant costs never loses a lock, if it can complete one record in time.
func TestSteadyMemberKeepsItsLocks(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		fixed := time.Duration(rapid.Int64Range(0, int64(lock/2)).Draw(t, "fixed"))
		each := time.Duration(rapid.Int64Range(0, int64(lock/2)-1).Draw(t, "each"))
		for _, size := range new(member).polls(12, fixed, each) {
			if fixed+each*time.Duration(size) >= lock {
				t.Fatalf("the locks of %d records expire", size)
			}
		}
	})
}
