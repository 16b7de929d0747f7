package fault

import (
	"fmt"
	"time"

	"github.com/moldau/moldau/internal/simhook/simcore"
)

// Limits of process faults.
const (
	downMax          = 2 * time.Second        // time that a process stays down
	trapMax          = 3 * time.Second        // time that a trap waits for its call
	pauseMax         = 4 * time.Second        // duration of a pause
	gracefulMax      = 30 * time.Second       // duration of a graceful stop
	crashLoopLifeMax = 300 * time.Millisecond // lifetime of a process in a crash loop
	crashLoopCrashes = 6                      // crashes in a crash loop
	trapNthMax       = 40                     // calls that a trap skips
	recoveryMost     = 400                    // the same during recovery, where every kind of call counts
)

// killOps lists the calls at which a process can be killed.
var killOps = [...]simcore.Op{
	"disk.write", "disk.sync", "disk.rename", "disk.create", "disk.syncdir", "disk.truncate", "disk.remove",
	"disk.reserve", "net.write", "net.sendfile", "net.read", "clock.read",
}

func processFaults() []Fault {
	return []Fault{
		{
			Name: "kill", Weight: 60, Every: 8 * time.Second, Marks: []string{"caught.kill"},
			About:  "The process receives SIGKILL at an arbitrary moment and restarts within two seconds. No acknowledged record is lost.",
			Strike: func(s *Site) { s.down(func() { s.catch(s.Node.Kill) }) },
		},
		{
			Name: "power", Weight: 50, Every: 12 * time.Second, Marks: []string{"caught.power"},
			About:  "The host loses power. Synced data survives, and so may any part of the rest. With durability sync, no acknowledged record is lost.",
			Strike: func(s *Site) { s.down(func() { s.catch(s.Node.PowerLoss) }) },
		},
		{
			Name: "kill-at", Weight: 60, Every: 6 * time.Second, Marks: []string{"caught.kill-at"},
			About:  "The process is killed, or the host loses power, before, during or after a chosen disk, network or clock call.",
			Strike: by("process.trap", func(s *Site) { s.down(s.trap) }),
		},
		{
			Name: "kill-recovery", Weight: 40, Every: 15 * time.Second, Marks: []string{"caught.kill-recovery"},
			About:  "After a crash, up to four restarts also crash, at any call. Data that was durable before the first crash survives.",
			Strike: by("process.trap", func(s *Site) { s.down(s.recoveries) }),
		},
		{
			Name: "crash-loop", Weight: 20, Every: 20 * time.Second, Marks: []string{"caught.crash-loop"},
			About:  "Successive processes each run for a few hundred milliseconds. Data that was durable before the first crash survives.",
			Strike: func(s *Site) { s.down(s.crashLoop) },
		},
		{
			Name: "pause", Weight: 40, Every: 10 * time.Second, Marks: []string{"caught.pause"},
			About:  "The process is frozen for up to four seconds, as by SIGSTOP, and resumes with a stale view. It must not trust that view.",
			Strike: pause,
		},
		{
			Name: "stop", Weight: 40, Every: 15 * time.Second, Marks: []string{"caught.stop"},
			About:  "The process stops gracefully and restarts. No recovery is needed.",
			Strike: func(s *Site) { s.down(s.stop) },
		},
		{
			Name: "resettle", Weight: 40, Every: 20 * time.Second, Marks: []string{"caught.resettle"},
			About: "The process stops, gracefully or not, and restarts with a different shard count, segment size and journal size. All guarantees still hold.",
			Strike: func(s *Site) {
				s.down(func() {
					if s.Rand.IntN(2) == 0 {
						s.stop()
					} else {
						s.catch(s.Node.Kill)
					}
					if s.resettle != nil {
						s.Node.SetSettings(s.resettle(s.Rand))
					}
				})
			},
		},
	}
}

// catch calls end, which stops or freezes the node's process and reports whether one was running.
// The fault's mark increases only if a connection to the node was in use at that moment.
func (s *Site) catch(end func() bool) bool {
	waited := s.World.Fabric.InUse(s.Node.Host, "")
	ran := end()
	if ran && waited > 0 {
		s.World.Marks.Counter("caught." + s.name).Hit(fmt.Sprintf("%s with %d connections in use", s.Node.Host, waited))
	}
	return ran
}

// by gives an injection its own mark when it uses a mechanism that other faults share. The mark
// counts the injections during which the shared mark increased.
func by(below string, inject func(*Site)) func(*Site) {
	return func(s *Site) {
		before := s.World.Marks.Fired(below)
		inject(s)
		if hits := s.World.Marks.Fired(below) - before; hits > 0 {
			s.World.Marks.Counter("caught." + s.name).Hit(fmt.Sprintf("%s fired %d times", below, hits))
		}
	}
}

// down stops the node's process with end and restarts it.
func (s *Site) down(end func()) {
	release, ok := s.Keep()
	if !ok {
		return
	}
	defer release()
	s.aim("")
	s.Trace("%s", s.Node.Host)
	end()
	if !s.Node.Running() {
		s.Hold(s.Between(0, downMax))
	}
	s.up()
}

// up starts the node's process if it is not running.
func (s *Site) up() {
	if s.Node.Running() {
		return
	}
	if err := s.Node.Start(); err != nil {
		s.Trace("%v", err)
	}
}

// ending draws how a process ends.
func (s *Site) ending() simcore.Ending {
	if s.Rand.IntN(2) == 0 {
		return simcore.PowerLoss
	}
	return simcore.Kill
}

// trap crashes the process at a randomly drawn call.
func (s *Site) trap() {
	t := simcore.Trap{
		Ops: []simcore.Op{killOps[s.Rand.IntN(len(killOps))]}, Nth: 1 + s.Rand.IntN(trapNthMax),
		Where: simcore.Where(s.Rand.IntN(3)), Ending: s.ending(),
	}
	s.Trace("at %s, number %d, %v", t.Ops[0], t.Nth, t.Ending)
	disarm := s.Node.Fence().Arm(t)
	defer disarm()
	s.World.Await(s.Node.Ended(), trapMax)
}

// recoveries crashes the process and then crashes its successors during recovery.
func (s *Site) recoveries() {
	s.Node.Fence().Crash(s.ending())
	for range 1 + s.Rand.IntN(4) {
		s.up()
		t := simcore.Trap{Nth: 1 + s.Rand.IntN(recoveryMost), Where: simcore.Where(s.Rand.IntN(3)), Ending: s.ending()}
		disarm := s.Node.Fence().Arm(t)
		s.World.Await(s.Node.Ended(), trapMax)
		disarm()
		if s.Node.Running() {
			return
		}
	}
}

// crashLoop starts and kills processes in quick succession.
func (s *Site) crashLoop() {
	for range 2 + s.Rand.IntN(crashLoopCrashes-1) {
		s.catch(func() bool { return s.Node.Fence().Crash(s.ending()) })
		s.up()
		if !s.Hold(s.Between(0, crashLoopLifeMax)) {
			return
		}
	}
	s.Node.Kill()
}

// stop stops the process gracefully, and kills it if that fails.
func (s *Site) stop() {
	s.catch(func() (ran bool) {
		ran = s.Node.Running()
		if err := s.Node.Stop(gracefulMax); err != nil {
			s.Trace("%v", err)
			s.Node.Kill()
		}
		return ran
	})
}

func pause(s *Site) {
	release, ok := s.Keep()
	if !ok {
		return
	}
	defer release()
	s.aim("")
	if s.catch(s.Node.Pause) {
		s.Hold(s.Between(time.Millisecond, pauseMax))
		s.Node.Resume()
	}
}
