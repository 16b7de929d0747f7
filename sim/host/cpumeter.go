package main

import "time"

// cpuMeter adds up the CPU time of the guests and the checkers in a search.
type cpuMeter struct {
	hostCPU func() time.Duration // the CPU time of this process, which runs the checkers
	spent   time.Duration
	counted time.Duration // the value of hostCPU that spent includes
}

func newCPUMeter() *cpuMeter { return &cpuMeter{hostCPU: ownCPU, counted: ownCPU()} }

// charge adds the CPU time of a run and its checks.
func (m *cpuMeter) charge(x *outcome) {
	now := m.hostCPU()
	m.spent, m.counted = m.spent+x.result.CPU+now-m.counted, now
}
