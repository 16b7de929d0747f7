package services

import (
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"github.com/moldau/moldau/internal/protocol/healthapi"
)

// healthPrefix starts a line of a child's standard output that holds a health report.
const healthPrefix = "health "

// reportToParent returns the function that sends health reports to the parent node, or nil if there is none.
func (p *Process) reportToParent() func(healthapi.Service) {
	if !p.IsChild() {
		return nil
	}
	return func(report healthapi.Service) {
		line, _ := json.Marshal(report) // strings and finite numbers
		fmt.Fprintf(p.Stdout, "%s%s\n", healthPrefix, line)
	}
}

// takeHealth reports whether a line of the child's output is a health report, and stores the report.
func (c *child) takeHealth(line string) bool {
	text, ok := strings.CutPrefix(line, healthPrefix)
	var report healthapi.Service
	if !ok || json.Unmarshal([]byte(text), &report) != nil || report.Stopped { // the supervisor restarts a stopped child
		return ok
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if report.Unready != "" {
		report.Exit = c.health.Exit
	}
	c.health, c.reported = report, time.Now()
	return true
}

func (c *child) setExit(err error, uptime time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.health.Exit = err.Error()
	if c.crashCause != "" {
		c.health.Exit += ", because " + c.crashCause
	}
	c.crashes = c.crashes.after(c.crashCause, uptime)
	c.crashCause = ""
}

// Health returns the newest report of each service.
func (c *Supervisor) Health(node int32) (all []healthapi.Service) {
	now := time.Now().UnixMilli()
	for _, one := range c.all {
		one.mu.Lock()
		report := one.health
		if one.probation.Lasts(now) {
			report.Exit = one.probation.Cause
		}
		if one.reported.IsZero() {
			report.Unready = "starting"
		} else {
			report.AgeMs = time.Since(one.reported).Milliseconds()
		}
		one.mu.Unlock()
		report.Kind, report.Node, report.Trusted = one.name, &node, true
		all = append(all, report)
	}
	return all
}
