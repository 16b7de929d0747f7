package fetcher

import (
	"math"
	"testing"

	"github.com/moldau/moldau/broker/storage/buffer"
	"github.com/moldau/moldau/broker/storage/seglog/logdir"
)

func TestLeadersShareTheMemory(t *testing.T) {
	const mib = 1 << 20
	defaults := allotment{10 * mib, 16 * mib, 64 * mib}
	for name, c := range map[string]struct {
		memory  Memory
		leaders int
		want    allotment
	}{
		"no limit":          {Memory{}, 100, defaults},
		"a large limit":     {Memory{Bytes: math.MaxInt64, Directories: 4}, 100, defaults},
		"two leaders":       {Memory{Bytes: 16 * mib, Directories: 1}, 2, allotment{2 * mib, 4 * mib, 4 * mib}},
		"two directories":   {Memory{Bytes: 16 * mib, Directories: 2}, 2, allotment{2 * mib, 2 * mib, 2 * mib}},
		"many leaders":      {Memory{Bytes: 16 * mib, Directories: 1}, 100, allotment{mib, mib, mib}},
		"explicit settings": {Memory{16 * mib, 1, true, true}, 2, allotment{10 * mib, 16 * mib, 4 * mib}},
	} {
		cfg := Config{AnswerBytes: 10 * mib, WindowBytes: 16 * mib, Memory: c.memory}
		if got := cfg.allot(c.leaders); got != c.want {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}

func TestBacklogPausesAtTheAllotment(t *testing.T) {
	f, dir := &Fetcher{cfg: Config{Memory: Memory{Bytes: 8 << 20}}}, new(logdir.Dir)
	p := &pool{allotment: f.allotment, freed: func() {}}
	response := make([]byte, 3<<20)
	first := p.share(buffer.NewFrame(response, nil), dir)
	if p.full(dir) {
		t.Error("the only leader is paused after 3 MiB")
	}
	first.frame.Release()
	f.leaders.Store(2)
	second := p.share(buffer.NewFrame(response, nil), dir)
	if !p.full(dir) {
		t.Error("one of two leaders is not paused after 3 MiB")
	}
	second.frame.Release()
	if p.full(dir) {
		t.Error("the leader stays paused without a backlog")
	}
}
