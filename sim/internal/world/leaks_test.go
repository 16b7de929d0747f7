package world_test

import (
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/moldau/moldau/internal/simhook/simcore"
	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/internal/world"
)

// leakCheckDelay is the time after which the leak check of a process has run.
const leakCheckDelay = 15 * time.Second

// TestOutlived makes a broker goroutine start another goroutine that may block indefinitely. After
// a crash, the world must report whether that goroutine leaked.
func TestOutlived(t *testing.T) {
	for _, waits := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			var reported []history.Event
			var left []string
			w := world.New(world.Config{
				Timebase: simcore.ProcessTime{}, Streams: simcore.NewStreams(1),
				Trace: func(lane, what string) {
					if lane == "left" {
						left = append(left, what)
					}
				},
				Event: func(e history.Event) {
					if e.Kind == history.EventOutlived {
						reported = append(reported, e)
					}
				},
			})
			n := w.AddNode(world.NodeConfig{ID: 1})
			waited := make(chan struct{})
			end := sync.OnceFunc(func() { close(waited) })
			defer end()
			for life := range 2 {
				must(t, n.Start())
				<-n.Ready()
				if life == 1 {
					n.Fence().Arm(simcore.Trap{Do: func() { go forever(waited) }})
					time.Sleep(time.Second) // virtual time, during which the trap fires
				}
				if life == 1 && !waits {
					end()
				}
				n.Kill()
			}
			time.Sleep(leakCheckDelay) // virtual time
			synctest.Wait()
			switch {
			case waits && (len(reported) != 1 || reported[0].Name != "n1/2" || reported[0].Node != 1 || reported[0].Left[0].Count != 1):
				t.Errorf("got %+v", reported)
			case waits && (len(left) != 1 || !strings.Contains(left[0], "forever")):
				t.Errorf("left: %q", left)
			case !waits && len(reported)+len(left) > 0:
				t.Errorf("got %+v: %q", reported, left)
			}
		})
	}
}

func forever(never <-chan struct{}) { <-never }
