package clusterinit

import (
	"errors"
	"fmt"
	"strings"
)

// step is a subcommand of rotate-secrets.
type step string

const (
	stepStart  step = "start"
	stepSwitch step = "switch"
	stepFinish step = "finish"
)

// stage is the stored progress of a rotation. A step stores one stage before it changes the cluster's users, and
// another one afterwards, so that a repeated step knows which passwords are valid.
//
//	idle --start--> starting --> started --switch--> switching --> switched --finish--> idle
type stage string

const (
	idle      stage = ""
	starting  stage = "starting"
	started   stage = "started"
	switching stage = "switching"
	switched  stage = "switched"
)

// hostReport describes the running node of a host.
type hostReport struct {
	host
	// problem is the reason why the node cannot take part, such as a failed connection.
	problem string
	// isInterim reports that the node was started with the interim settings.
	isInterim bool
	// hasNewCertificate reports that the node presents the certificate of this rotation.
	hasNewCertificate bool
}

// obstacle returns the reason why a node does not run with the files of a stage, or "".
func (r hostReport) obstacle(s stage) string {
	wantsInterim := s == started
	switch {
	case r.problem != "":
		return r.problem
	case s == idle && r.isInterim:
		return "it runs with the interim settings of a rotation: restore the directory " + rotationDir
	case s == idle:
		return ""
	case !r.hasNewCertificate:
		return "it does not have the new files"
	case r.isInterim != wantsInterim:
		return "it has not been restarted with the new files"
	}
	return ""
}

// action is the result of decide.
type action int

const (
	// advance changes the cluster's users, and continues to the step's last stage.
	advance action = iota
	// repeat writes the files of the current stage again, for the hosts that still need them.
	repeat
	nothing
)

// decide returns what a step does in a stage. A step begins only when all hosts have completed the previous one,
// because it invalidates the secrets that they used before.
func decide(s stage, requested step, hosts []hostReport) (action, error) {
	type input struct {
		stage
		step
	}
	switch (input{s, requested}) {
	case input{idle, stepStart}, input{started, stepSwitch}, input{switched, stepFinish}:
		return advance, checkHosts(s, hosts)
	case input{starting, stepStart}, input{switching, stepSwitch}:
		return advance, nil
	case input{started, stepStart}, input{switched, stepSwitch}:
		return repeat, nil
	case input{idle, stepFinish}:
		return nothing, nil
	}
	if s == idle {
		return nothing, fmt.Errorf("no rotation is in progress: begin with '%s'", stepStart.command())
	}
	return nothing, fmt.Errorf("this step is out of order: '%s' shows how to continue", s.step().command())
}

// step returns the step that leads to a stage.
func (s stage) step() step {
	if s == switching || s == switched {
		return stepSwitch
	}
	return stepStart
}

func (s step) command() string { return "moldau cluster rotate-secrets " + string(s) }

func checkHosts(s stage, hosts []hostReport) error {
	var parts []string
	for _, h := range pending(s, hosts) {
		parts = append(parts, fmt.Sprintf("%s: %s", h.Name, h.obstacle(s)))
	}
	if len(parts) == 0 {
		return nil
	}
	if s != idle {
		parts = append(parts, fmt.Sprintf("'%s' shows how to complete these hosts", s.step().command()))
	}
	return errors.New("nothing was changed, because these hosts are not ready: " + strings.Join(parts, "; "))
}

// pending returns the hosts that do not run with the files of a stage.
func pending(s stage, hosts []hostReport) (all []hostReport) {
	for _, h := range hosts {
		if h.obstacle(s) != "" {
			all = append(all, h)
		}
	}
	return all
}
