package compare

import (
	"context"
	"errors"
	"os"
	"syscall"
	"time"

	"github.com/moldau/moldau/bench/load"
	"github.com/moldau/moldau/bench/proc"
)

// settle is the pause before a run, after all earlier writes are flushed.
const settle = 100 * time.Millisecond

// cost is what a run used, including the work that the server deferred.
type cost struct {
	proc.Usage
	proc.Memory
	machine  time.Duration // the CPU time of all processes
	flush    time.Duration // how long the disk needed for what the run left in the page cache
	written  int64         // bytes written to the block device, per replica
	switches int64         // context switches of the servers
	calls    int64         // their system calls that read or write
}

// one measures one run.
func (c *Config) one(ctx context.Context, s load.Scenario, system System) (Run, error) {
	if s.Kind == load.Capacity {
		return c.capacity(ctx, s, system)
	}
	if system == KafkaFlush && s.BatchBytes <= 16<<10 && s.PerSecond == 0 {
		s = s.Scale(flushScale)
	}
	if err := c.focus(system); err != nil {
		return Run{}, err
	}
	_, target := c.side(system)
	at := time.Now()
	var used cost
	result, err := load.Run(ctx, target, s, func(part func() error) (err error) {
		used, err = c.measure(ctx, s, system, part)
		return err
	})
	if err != nil {
		return Run{}, err
	}
	run := newRun(s, result, used, c.OthersMax)
	run.Part, run.At, run.System = c.Part, at, system
	return run, nil
}

// measure reads the counters around part. The interval starts and ends with all data on the disk, so
// each system pays for its own write-back, and for no other.
func (c *Config) measure(ctx context.Context, s load.Scenario, system System, part func() error) (used cost, err error) {
	nodes, target := c.side(system)
	syscall.Sync()
	time.Sleep(settle) // kernel threads finish the earlier work, which has no event to wait for
	before, err := c.read(s, system)
	if err != nil {
		return used, err
	}
	if err := part(); err != nil {
		return used, err
	}
	for _, pid := range nodes.PIDs() {
		m, err := proc.Real().Memory(pid)
		if err != nil {
			return used, err
		}
		used.RSS, used.PeakRSS = used.RSS+m.RSS, used.PeakRSS+m.PeakRSS
	}
	ended := time.Now()
	syscall.Sync()
	used.flush = time.Since(ended)
	flushed, err := c.read(s, system)
	if err != nil {
		return used, err
	}
	if err := load.AwaitWritten(ctx, target); err != nil {
		return used, err
	}
	syscall.Sync()
	after, err := c.read(s, system)
	if err != nil {
		return used, err
	}
	used.Usage = after.cpu.Since(before.cpu).Without(after.disk - before.disk)
	used.Driver = flushed.cpu.Since(before.cpu).Driver // waiting for the files is not part of the load
	used.switches = after.switches - before.switches
	used.calls = after.calls - before.calls
	used.machine = used.Server + used.Kernel + used.Driver + used.Others
	used.written = (after.written - before.written) / int64(len(nodes.Nodes))
	return used, nil
}

// counters is a snapshot of the host.
type counters struct {
	cpu      proc.Reading
	disk     time.Duration // the CPU time of the process that emulates a limited disk
	written  int64
	switches int64
	calls    int64
}

func (c *Config) read(s load.Scenario, system System) (r counters, err error) {
	nodes, driver := c.nodes(system), os.Getpid()
	if s.Driver == load.Java {
		driver = c.JVM.PID()
	}
	if c.Disk != nil {
		p, err := proc.Real().Process(c.Disk.PID)
		if err != nil {
			return r, err
		}
		r.disk = p.CPU
	}
	r.switches = proc.Real().Switches(nodes.PIDs()...)
	r.calls = proc.Real().Calls(nodes.PIDs()...)
	var diskErr error
	r.written, diskErr = proc.Real().Written(nodes.Data()[0])
	r.cpu, err = proc.Real().Read(time.Now, driver, nodes.PIDs()...)
	return r, errors.Join(err, diskErr)
}
