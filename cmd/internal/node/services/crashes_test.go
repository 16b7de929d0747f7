package services

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/moldau/moldau/internal/protocol/healthapi"
)

func TestRepeatedCrashesKeepAServiceDown(t *testing.T) {
	one := &child{name: "connect"}
	supervisor := &Supervisor{all: []*child{one}}
	restart := func(lastLine string, uptime time.Duration) *healthapi.Service {
		one.noteCrash(crashCauseOf(lastLine))
		one.setExit(errors.New("exit status 2"), uptime)
		probation := one.beginProbation(time.Now())
		_, variable, _ := strings.Cut(formatProbation(probation), "=")
		if got := parseProbation(variable); got != probation {
			t.Errorf("the child receives %v, want %v", got, probation)
		}
		one.takeHealth(healthPrefix + "{}")
		return &supervisor.Health(1)[0]
	}
	const fatal = "fatal error: runtime: out of memory"
	if report := restart(fatal, time.Second); report.Exit != "" {
		t.Errorf("after one crash: %s", report.Exit)
	}
	report := restart(fatal, crashWindow)
	if !strings.Contains(report.Exit, "2 times in a row, because it ran out of memory") {
		t.Errorf("after two crashes: %q", report.Exit)
	}
	if report := restart(fatal, 2*crashWindow); report.Exit != "" {
		t.Errorf("after a long uptime: %s", report.Exit)
	}
	if report := restart(`level=ERROR msg="panic: in a log line"`, time.Second); report.Exit != "" {
		t.Errorf("after a signal: %s", report.Exit)
	}
	const dump = "goroutine 0 gp=0xc000002380 m=2 mp=0xc000080008 [idle]:"
	restart(dump, time.Second)
	one.noteCrash(crashCauseOf(fatal))
	report = restart(dump, time.Second)
	if !strings.Contains(report.Exit, "2 times in a row, because it ran out of memory") {
		t.Errorf("after a crash without a message, and one with a message: %q", report.Exit)
	}
}
