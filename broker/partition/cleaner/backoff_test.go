package cleaner

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/moldau/moldau/clock/manual"
)

// TestLoweredBackoffEndsThePause checks that the cleaner does not sleep out a backoff that was replaced.
func TestLoweredBackoffEndsThePause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var backoff, rounds atomic.Int64
		backoff.Store(int64(24 * time.Hour))
		clk := manual.New()
		c := Start(Config{
			Clock:    clk,
			Wall:     func() (int64, bool) { return clk.Wall(), false },
			Settings: func() Settings { return Settings{Threads: 1, Backoff: time.Duration(backoff.Load())} },
			Logs: func() []Log {
				rounds.Add(1)
				return nil
			},
		})
		defer c.Close()
		wantRounds := func(want int64) {
			t.Helper()
			synctest.Wait()
			clk.Advance(15 * time.Second)
			synctest.Wait()
			if got := rounds.Load(); got != want {
				t.Fatalf("%d rounds, want %d", got, want)
			}
		}
		wantRounds(1)
		backoff.Store(int64(time.Second))
		wantRounds(2)
	})
}
