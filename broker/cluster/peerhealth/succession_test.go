package peerhealth

import (
	"slices"
	"testing"
	"time"
)

const session = 300 * time.Millisecond

// Node 1 is the active controller, and node 2 the other voter.
func TestGains(t *testing.T) {
	type ids = []int32
	all := Hearing{{1, 0}, {2, 0}, {3, 0}}
	missesThird := Hearing{{1, 0}, {2, 0}, {3, session}}
	missesBoth := Hearing{{1, 0}, {2, session}, {3, session}}
	for _, c := range []struct {
		name           string
		own, gaps      Hearing
		expiring, want ids
	}{
		{"one broken link", missesThird, nil, ids{3}, ids{3}},
		{"a broker that has gaps with both", missesThird, Hearing{{3, 10 * time.Second}}, ids{3}, nil},
		{"a fenced broker with a recent gap", missesThird, Hearing{{3, time.Second}}, nil, nil},
		{"a fenced broker that has settled", missesThird, Hearing{{3, 10 * time.Second}}, nil, ids{3}},
		{"most brokers, despite gaps", missesBoth, Hearing{{3, 0}}, ids{2, 3}, ids{3}},
		{"the voter's own broker", Hearing{{1, 0}, {2, session}, {3, 0}}, nil, ids{2}, nil},
	} {
		got := Comparison{
			Active: 1, Voter: 2, Own: Testimony{Heard: c.own}, Theirs: Testimony{Heard: all, Gaps: c.gaps},
			Expiring: c.expiring, Session: session, SessionOf: func(int32) time.Duration { return session },
		}.Gains()
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", c.name, got, c.want)
		}
	}
}

func TestLossyVoter(t *testing.T) {
	for _, c := range []struct {
		name string
		// everyMs is the interval between the heartbeats of brokers 2 and 3, and between the voter's steps.
		everyMs [3]int
		gaps    int
		lossy   bool
	}{
		{"healthy", [3]int{50, 50, 50}, 0, false},
		{"one lossy broker", [3]int{50, 500, 50}, 1, false},
		{"gaps with all brokers", [3]int{500, 500, 50}, 2, true},
		{"the voter pauses", [3]int{500, 500, 500}, 0, false},
	} {
		contacts := Contacts{Gap: session}
		for ms := 500; ms <= 2000; ms += 50 {
			if ms%c.everyMs[2] == 0 {
				contacts.Awake(at(ms))
			}
			for i, broker := range []int32{2, 3} {
				if ms%c.everyMs[i] == 0 {
					contacts.NoteHeartbeat(at(ms), broker)
				}
			}
		}
		gaps := contacts.Testimony(at(2000), func(int32) bool { return true }).Gaps
		lossy := contacts.Lossy(at(2000), 1)
		if len(gaps) != c.gaps || lossy != c.lossy {
			t.Errorf("%s: the gaps are %v, and lossy is %t", c.name, gaps, lossy)
		}
	}
}
