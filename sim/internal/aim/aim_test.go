package aim

import (
	"encoding/binary"
	"math/rand/v2"
	"slices"
	"testing"
	"time"
)

// A kind that occurs once a second wins about as often as a kind that occurs every millisecond.
func TestLotteryFavorsRareKinds(t *testing.T) {
	now, draw := time.Unix(1000, 0), rand.New(rand.NewPCG(1, 2))
	l, wins := &lottery{now: func() time.Time { return now }}, map[string]int{}
	for range 200 {
		ticket := l.enter(draw)
		for end := ticket.from.Add(windowMax); !ticket.isWon() && now.Before(end); {
			now = now.Add(time.Millisecond)
			l.offer("fetch", weightMax, func() moment { return moment{} })
			if now.Nanosecond() == 0 {
				l.offer("alter", weightMax, func() moment { return moment{} })
			}
		}
		m, _ := l.leave(ticket)
		wins[m.kind]++
	}
	if wins["alter"] < 40 || wins["fetch"] < 40 {
		t.Errorf("wins: %v", wins)
	}
}

func TestFramesAreFoundInAnyDivision(t *testing.T) {
	var stream []byte
	for id, size := range []int{4, 30, 5, 100} {
		stream = binary.BigEndian.AppendUint32(stream, uint32(size))
		stream = append(binary.BigEndian.AppendUint32(stream, uint32(id)), make([]byte, size-4)...)
	}
	for size := 1; size <= len(stream); size++ {
		var f frames
		var ids []uint32
		for data := range slices.Chunk(stream, size) {
			f.split(data, responseHeadBytes, func(_ int, head, _ []byte) { ids = append(ids, binary.BigEndian.Uint32(head[4:])) })
		}
		if !slices.Equal(ids, []uint32{0, 1, 2, 3}) {
			t.Errorf("in parts of %d bytes: %v", size, ids)
		}
	}
}

func TestMechanismsKeepTheBudgetOfFaults(t *testing.T) {
	const all = Hold | Trigger | Stall | Cling
	for _, c := range []struct {
		allowed []string
		want    Set
	}{{[]string{"net-delay", "disk-slow"}, 0}, {[]string{"kill", "disk-rot"}, Trigger}, {[]string{"kill", "pause"}, all}} {
		a := New(all, c.allowed)
		if a.set != c.want {
			t.Errorf("%v: mechanisms %b, want %b", c.allowed, a.set, c.want)
		}
		for _, f := range a.strikes {
			if f.Beyond || !slices.Contains(c.allowed, f.Name) {
				t.Errorf("%v: may inject %s", c.allowed, f.Name)
			}
		}
	}
}

func TestParse(t *testing.T) {
	for text, want := range map[string]Set{"none": 0, "hold,cling": Hold | Cling, "all": Hold | Trigger | Stall | Cling | Dam | Overlap} {
		if got, err := Parse(text); err != nil || *got != want {
			t.Errorf("Parse(%q) = %v, %v; want %v", text, got, err, want)
		}
	}
	if _, err := Parse("hold,"); err == nil {
		t.Error("an empty name was accepted")
	}
}
