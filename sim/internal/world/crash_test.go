package world_test

import (
	"math/rand/v2"
	"runtime"
	"runtime/pprof"
	"strings"
	"testing"
	"testing/synctest"
	"time"
	"weak"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/internal/simhook/simcore"
	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/internal/world"
)

// newWorld returns a world that discards its trace and events.
func newWorld(seed uint64) *world.World {
	return world.New(world.Config{
		Timebase: simcore.ProcessTime{}, Streams: simcore.NewStreams(seed),
		Trace: func(string, string) {}, Event: func(history.Event) {},
	})
}

var crashSettings = []config.Property{
	{Name: "offsets.topic.num.partitions", Value: "2"},
	{Name: "metadata.log.max.record.bytes.between.snapshots", Value: "1"}, // take a snapshot after every change
}

// growthMaxBytes is the allowed memory growth over all crashes, excluding the node's disk.
const growthMaxBytes = 1 << 20

// crashes is the number of incarnations that are crashed in one bubble.
const crashes = 1000

// TestCrashesLeaveNothing crashes incarnations at random I/O calls, mostly during startup, and
// checks that they leak no goroutines or memory.
func TestCrashesLeaveNothing(t *testing.T) {
	rounds := crashes
	if testing.Short() {
		rounds = crashes / 10
	}
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(1)
		n := w.AddNode(world.NodeConfig{ID: 1, Settings: world.Settings{Shards: 2, Properties: crashSettings}})
		draw := rand.New(rand.NewPCG(1, 2))
		must(t, n.Start())
		<-n.Ready()
		var goroutines int
		var baseline int64
		var dead remains
		for i := range rounds {
			dead.note(n)
			crashOnce(n, draw)
			<-n.Ended()
			synctest.Wait()
			time.Sleep(5 * time.Second) // Raft's timers use the real process's clock
			synctest.Wait()
			if i == rounds/10 {
				goroutines, baseline = inBubble(), heapWithoutDisk(n)
				dead.check(t)
			}
			if left := inBubble(); i > rounds/10 && left > goroutines {
				t.Fatalf("%d goroutines after %d crashes, %d after %d:\n%s", left, i+1, goroutines, rounds/10, stacks())
			}
			if i == rounds-1 {
				if now := heapWithoutDisk(n); now > baseline+growthMaxBytes {
					t.Errorf("%d bytes in use excluding the disk after %d crashes, %d after %d", now, rounds, baseline, rounds/10)
				}
				dead.check(t)
			}
			must(t, n.Start())
		}
		<-n.Ready()
		if err := n.Stop(time.Minute); err != nil {
			t.Error(err)
		}
		for _, m := range w.Marks.All() {
			t.Logf("%s %d", m.Name, m.Fired)
		}
	})
}

// crashOnce crashes the process at a random call.
func crashOnce(n *world.Node, draw *rand.Rand) {
	ending := simcore.Kill
	if draw.IntN(2) == 0 {
		ending = simcore.PowerLoss
	}
	if draw.IntN(4) == 0 {
		time.Sleep(time.Duration(draw.Int64N(int64(time.Second))))
		n.Fence().Crash(ending)
		return
	}
	n.Fence().Arm(simcore.Trap{Nth: 1 + draw.IntN(600), Where: simcore.Where(draw.IntN(3)), Ending: ending})
	select {
	case <-n.Ended():
	case <-time.After(10 * time.Second):
		n.Fence().Crash(ending)
	}
}

// remains holds weak pointers to the state of crashed processes.
type remains struct {
	fences []weak.Pointer[simcore.Fence] // all of a process's I/O interfaces refer to its fence
	disks  []weak.Pointer[memfs.FS]      // the disk as each process left it; the next process has a copy
}

func (r *remains) note(n *world.Node) {
	r.fences, r.disks = append(r.fences, weak.Make(n.Fence())), append(r.disks, weak.Make(n.Disk.Peek()))
}

// check verifies that only the last process's fence is still referenced.
func (r *remains) check(t *testing.T) {
	fences, disks := 0, 0
	for i := range r.fences {
		if r.fences[i].Value() != nil {
			fences++
		}
		if r.disks[i].Value() != nil {
			disks++
		}
	}
	if fences > 1 || disks > 0 {
		t.Errorf("of %d processes that ended %d fences are referred to, and %d of the disks that they left", len(r.fences), fences, disks)
	}
}

// heapWithoutDisk returns the bytes of memory in use, excluding the contents of the disk, which
// vary after a crash. It collects garbage twice to empty the pools.
func heapWithoutDisk(n *world.Node) int64 {
	runtime.GC()
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc) - n.Disk.Peek().HeldBytes()
}

// inBubble counts the goroutines in the bubble, ignoring the runtime's own.
func inBubble() int {
	buf := make([]byte, 4<<20)
	return strings.Count(string(buf[:runtime.Stack(buf, true)]), "synctest bubble")
}

// stacks returns the stacks of all goroutines, with identical stacks grouped.
func stacks() string {
	var b strings.Builder
	_ = pprof.Lookup("goroutine").WriteTo(&b, 1) // writing to a builder cannot fail
	return b.String()
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
