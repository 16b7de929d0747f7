package services

import (
	"cmp"
	"fmt"
	"os"
	"strconv"
	"time"

	"github.com/moldau/moldau/cmd/internal/node/memlimit"
)

const (
	// growthBytesPerSecond is how fast the supervisor assumes that processes can take memory. It checks
	// again before they could have used up the budget, within the following limits.
	growthBytesPerSecond = 2 << 30
	memoryCheckMin       = 20 * time.Millisecond
	memoryCheckMax       = 5 * time.Second
	// oomScore makes the kernel kill every service before the node (proc_pid_oom_score_adj(5)).
	oomScore = "1000"
)

// memoryVariables returns the environment variables that limit a child's memory.
func (c *Supervisor) memoryVariables() []string {
	sharing := c.budget.Services
	if c.budget.Fixed {
		sharing = 0
	}
	return []string{
		fmt.Sprint(memoryVariable, "=", 2*c.budget.ServiceBytes), fmt.Sprint(sharingVariable, "=", sharing),
		fmt.Sprint("GOMEMLIMIT=", c.budget.Service(memlimit.Read())),
	}
}

// followMemory keeps the soft memory limit of a service's process current until stop is called.
func (p *Process) followMemory() (stop func()) {
	if !p.IsChild() {
		return memlimit.Apply(memlimit.Budget{})
	}
	_ = os.WriteFile("/proc/self/oom_score_adj", []byte(oomScore), 0) // only Linux has the file
	hard, _ := strconv.ParseInt(p.Getenv(memoryVariable), 10, 64)
	sharing, _ := strconv.Atoi(p.Getenv(sharingVariable))
	if hard <= 0 || sharing <= 0 { // GOMEMLIMIT is final
		return func() {}
	}
	return memlimit.Follow(memlimit.Budget{Services: sharing, ServiceBytes: hard / 2}.Service)
}

// Budget returns the division of the cgroup's memory between the node and its services.
func (c *Supervisor) Budget() memlimit.Budget { return c.budget }

// guardMemory kills the largest service when the processes together are about to reach the cgroup's
// limit. The kernel must not decide, because on Kubernetes it kills all processes of a container together.
func (c *Supervisor) guardMemory() {
	limit, read := memlimit.Read(), time.Now()
	if !c.budget.Fits(limit) {
		c.log.Warn("the memory limit is too small for the node and its services: raise it, run fewer services, or lower moldau.service.memory.bytes",
			"limit", limit, "services", c.budget.Services, "each", c.budget.Service(limit))
	}
	for {
		if time.Since(read) >= memoryCheckMax {
			limit, read = memlimit.Read(), time.Now()
		}
		pause := memoryCheckMax
		if limit != memlimit.None {
			seconds := float64(c.checkMemory(limit)) / growthBytesPerSecond
			pause = max(memoryCheckMin, time.Duration(min(seconds, memoryCheckMax.Seconds())*float64(time.Second)))
		}
		select {
		case <-c.stopping:
			return
		case <-time.After(pause):
		}
	}
}

// checkMemory kills a service if that is necessary. It returns the unused part of the budget.
func (c *Supervisor) checkMemory(limit int64) (unused int64) {
	node := anonymousBytes(os.Getpid())
	unused = memlimit.Total(limit) - node
	var running []*child
	var processes []*os.Process
	var used []int64
	for _, one := range c.all {
		if p := one.process.Load(); p != nil {
			running, processes, used = append(running, one), append(processes, p), append(used, anonymousBytes(p.Pid))
			unused -= used[len(used)-1]
		}
	}
	i := c.budget.Victim(limit, node, used)
	if i >= 0 && running[i].process.CompareAndSwap(processes[i], nil) { // its memory no longer counts
		c.log.Warn("killing a service, because the node and its services are running out of memory", "service", running[i].name, "uses", used[i], "node_uses", node, "limit", limit)
		running[i].noteCrash(outOfMemory)
		_ = processes[i].Kill() // it may have exited
	}
	return unused
}

// anonymousBytes returns the memory of a process that the kernel cannot reclaim without swap, or 0 if
// that is unknown.
func anonymousBytes(pid int) int64 {
	text, readErr := os.ReadFile(fmt.Sprintf("/proc/%d/statm", pid))
	var size, resident, fileBacked int64
	_, err := fmt.Sscan(string(text), &size, &resident, &fileBacked)
	if cmp.Or(readErr, err) != nil {
		return 0
	}
	return (resident - fileBacked) * int64(os.Getpagesize())
}
