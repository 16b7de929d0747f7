package health

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/moldau/moldau/internal/manual/topic"
	"github.com/moldau/moldau/internal/protocol/healthapi"
	"github.com/moldau/moldau/internal/security/redact"
)

// Severity ranks a finding or a report.
type Severity string

// The severities, from the worst to the best.
const (
	Broken  Severity = "broken"  // something does not work
	Unknown Severity = "unknown" // something could not be checked
	Warning Severity = "warning" // something needs attention
	Risk    Severity = "risk"    // everything works, but a failure would do avoidable harm
	Healthy Severity = "healthy" // the status of a report that has at most risks
)

func (s Severity) rank() int { return slices.Index([]Severity{Broken, Unknown, Warning, Risk}, s) }

// Finding is one problem.
type Finding struct {
	Check    string   `json:"check"`
	Severity Severity `json:"severity"`
	// Subject names the affected broker, topic, group, connector or other resource, if there is only one.
	Subject string `json:"subject,omitempty"`
	Cause   string `json:"cause"`
	// Detail is an error message. Unlike the other fields, it may quote records.
	Detail string `json:"detail,omitempty"`
	// Remedy explains what to do, and what Command does.
	Remedy  string `json:"remedy"`
	Command string `json:"command"`
	Manual  string `json:"manual"` // a path in the source tree
	// Help is the command that prints Manual.
	Help string `json:"help"`
	// Page is the page of the console that shows the subject.
	Page string `json:"-"`
}

// Report is the result of all checks.
type Report struct {
	Status   Severity  `json:"status"`
	Summary  string    `json:"summary"`
	Findings []Finding `json:"findings"` // the worst first
}

// FailsStrictly reports whether a finding is worse than a risk. It ignores that dedicated controllers were
// not checked, because no action removes that finding.
func (r Report) FailsStrictly() bool {
	return slices.ContainsFunc(r.Findings, func(f Finding) bool { return f.Severity != Risk && f.Check != controllerNotChecked })
}

// check is one kind of finding.
type check struct {
	id       string
	severity Severity
	alerts   string // the alert rules for the same condition, separated by spaces
	when     string // the condition, for the reference
	remedy   string
	manual   string // relative to docs/how-to
	page     string
	// A check has either run, or a metric and a function that receives each of its samples.
	run    func(*evaluation)
	metric string
	each   func(*evaluation, sample)
}

func checks() []check {
	return slices.Concat(
		clusterChecks(), progressChecks(), hostChecks(), storageChecks(), waitChecks(), credentialChecks(),
		clientChecks(), schemaChecks(), serviceChecks(), maskChecks(), connectChecks(), sqlChecks(), mirrorChecks(),
		tableChecks(), balancerChecks(), upgradeChecks(), mixedChecks(), riskChecks(),
	)
}

const (
	// findingsMax limits the findings of one check. One more finding counts the others.
	findingsMax = 20
	// detailRunesMax limits an error message.
	detailRunesMax = 600
)

// evaluation is the input and the output of the check that is running.
type evaluation struct {
	*Facts
	services []healthapi.Service
	samples  map[string][]sample // by metric
	found    []*Finding
}

// add adds a finding. The caller may set its Detail.
func (e *evaluation) add(subject, command, format string, args ...any) *Finding {
	f := &Finding{Subject: subject, Command: command, Cause: fmt.Sprintf(format, args...)}
	e.found = append(e.found, f)
	return f
}

// Evaluate runs the checks. It includes risks only on request.
func Evaluate(facts *Facts, risks bool) Report {
	e := &evaluation{Facts: facts, services: facts.Services()}
	e.indexSamples()
	r := Report{Status: Healthy, Findings: []Finding{}}
	for _, c := range checks() {
		if risks || c.severity != Risk {
			r.Findings = append(r.Findings, e.findings(c)...)
		}
	}
	slices.SortStableFunc(r.Findings, func(a, b Finding) int { return cmp.Compare(a.Severity.rank(), b.Severity.rank()) })
	r.summarize()
	return r
}

func (e *evaluation) findings(c check) (all []Finding) {
	e.found = nil
	if c.run != nil {
		c.run(e)
	}
	for _, s := range e.samples[c.metric] {
		c.each(e, s)
	}
	seen := map[string]bool{} // several tasks or instances can report the same problem
	e.found = slices.DeleteFunc(e.found, func(f *Finding) bool {
		key := f.Cause + "\x00" + f.Detail
		repeated := seen[key]
		seen[key] = true
		return repeated
	})
	if more := len(e.found) - findingsMax; more > 1 {
		e.found = e.found[:findingsMax]
		e.add("", e.command("doctor"), "This check has %d more findings.", more).Remedy = "Fix the listed findings, and check again."
	}
	for _, f := range e.found {
		f.Check, f.Severity, f.Page = c.id, c.severity, c.page
		page := cmp.Or(f.Manual, c.manual)
		file, anchor, _ := strings.Cut(page, "#")
		f.Remedy, f.Manual = cmp.Or(f.Remedy, c.remedy), "docs/how-to/"+page
		f.Help = topic.Command(topic.Of(path.Join("how-to", file)), anchor)
		f.Detail = fmt.Sprintf("%.*s", detailRunesMax, redact.Text(f.Detail))
		all = append(all, *f)
	}
	return all
}

func (r *Report) summarize() {
	counts := map[Severity]int{}
	for _, f := range r.Findings {
		counts[f.Severity]++
	}
	if len(r.Findings) > counts[Risk] {
		r.Status = r.Findings[0].Severity
	}
	r.Summary = cmp.Or(map[Severity]string{Broken: "Broken.", Warning: "Warning.", Unknown: "Health unknown."}[r.Status], "Healthy.")
	switch issues := counts[Broken] + counts[Warning]; {
	case issues == 1:
		r.Summary += " 1 issue needs attention."
	case issues > 1:
		r.Summary += fmt.Sprintf(" %d issues need attention.", issues)
	case r.Status == Healthy:
		r.Summary += " No issues found."
	}
	if counts[Unknown] > 0 {
		r.Summary += " Some checks could not run."
	}
	if counts[Risk] > 0 {
		r.Summary += " " + Plural(counts[Risk], "risk") + " to consider."
	}
}
