package clusterinit

import (
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/moldau/moldau/cmd/internal/cli/cert"
	"github.com/moldau/moldau/internal/client/clikit"
)

// result is the output with --format json.
type result struct {
	// Files are the written files, relative to the cluster's directory.
	Files []string `json:"files"`
	// Hosts are the hosts whose directories have changed.
	Hosts   []string `json:"hosts"`
	Context string   `json:"context,omitempty"`
}

func (p *plan) print(a *clikit.App, dryRun bool) error {
	for _, warning := range p.warnings {
		fmt.Fprintln(a.Err, "warning:", warning)
	}
	r := result{Files: append([]string{}, clikit.SortedKeys(p.writes)...)}
	changed := p.where(func(h host) bool {
		isOwn := func(name string) bool { return strings.HasPrefix(name, hostPath(h, "")+"/") }
		return p.old == nil || !p.old.has(h) || slices.ContainsFunc(r.Files, isOwn) // an interrupted run may have written a new host's files
	})
	r.Hosts = append([]string{}, names(changed)...)
	if p.contexts != nil {
		r.Context = p.Name
	}
	return a.Print(r, nil, func() error {
		switch {
		case len(r.Files)+len(p.replaced)+len(p.restore) == 0 && p.contexts == nil:
			a.Printlnf("nothing to change in %s", p.dir)
		case dryRun:
			for _, name := range r.Files {
				a.Printlnf("would write %s", p.dir.path(name))
			}
			if p.contexts != nil {
				a.Printlnf("would save the context %s", p.Name)
			}
		default:
			p.printChanges(a, r.Files)
			p.printSteps(a, changed)
		}
		return nil
	})
}

func (p *plan) printChanges(a *clikit.App, files []string) {
	if p.old == nil {
		a.Printlnf("wrote the cluster %s to %s; keep that directory secret, and back it up", p.Name, p.dir)
		a.Printlnf("the password of the user %s is in %s", adminUser, p.dir.path(secretsFile))
		if !p.scope.IsZero() {
			a.Printlnf("the CA can certify only hosts within %s", cert.Describe(p.scope))
		}
		if urls := p.urls("console", p.seeds()); len(urls) > 0 {
			a.Printlnf("the console will be at %s", urls[0])
		}
	} else {
		for _, name := range files {
			a.Printlnf("wrote %s", p.dir.path(name))
		}
		for _, h := range p.old.without(p.layout) {
			dir := p.dir.path(hostPath(h, ""))
			if next, isReplaced := p.withID(h.ID); isReplaced {
				a.Printlnf("%s replaces %s, which must never start again; delete %s", next.Name, h.Name, dir)
			} else {
				const format = "removed %s; when 'moldau broker decommission %d' has completed, delete %s"
				a.Printlnf(format, h.Name, h.ID, dir)
			}
			a.Printlnf("%s still has valid secrets; replace them with: %s", h.Name, stepStart.command())
		}
	}
	if !p.expires.IsZero() {
		a.Printlnf("the new certificates expire on %s", p.expires.Format(time.DateOnly))
	}
	switch {
	case p.contexts == nil:
	case p.contexts.Current != p.Name:
		a.Printlnf("saved the context %s; select it with: moldau context use %[1]s", p.Name)
	case a.Getenv("MOLDAU_CONTEXT")+a.Getenv("MOLDAU_BROKERS") != "":
		a.Printlnf("saved the context %s; to use it, unset MOLDAU_CONTEXT and MOLDAU_BROKERS", p.Name)
	default:
		a.Printlnf("saved the context %s, which is the current one", p.Name)
	}
}

// printSteps prints what the user must do with the changed directories of hosts.
func (p *plan) printSteps(a *clikit.App, changed []host) {
	starting := p.where(func(h host) bool {
		return p.old == nil || p.restore != nil || !p.old.has(h) || slices.Contains(p.replaced, h.Name)
	})
	running := slices.DeleteFunc(changed, func(h host) bool { return slices.Contains(names(starting), h.Name) })
	isNewStore := p.old == nil || p.old.Store != p.Store
	if !p.isTrial() && (p.restore != nil || (p.Store != "" && isNewStore)) {
		a.Printlnf("\nIf the store needs credentials, put them into the file named environment of each host.")
	}
	switch {
	case len(starting) == 0:
	case p.isTrial():
		a.Printlnf("\nStart each node in its own terminal:")
		for _, h := range controllersLast(starting) {
			a.Printlnf("  %s", p.startCommand(h))
		}
	case p.restore == nil:
		p.printInstallation(a, starting)
	}
	if p.restore != nil {
		p.printRestore(a)
		return
	}
	p.printReplacement(a)
	needsRestart := func(name string) bool {
		ofRunning := slices.ContainsFunc(running, func(h host) bool { return path.Dir(name) == hostPath(h, "") })
		return ofRunning && path.Base(name) != keystoreFile
	}
	switch restarts := slices.ContainsFunc(clikit.SortedKeys(p.writes), needsRestart); {
	case p.isTrial() && restarts: // the nodes use their files in place
		a.Printlnf("\nRestart these nodes one at a time: %s", strings.Join(names(running), ", "))
	case p.isTrial():
	case restarts || p.old == nil:
		task := "Install the files, and restart one node at a time"
		if p.old == nil {
			task = "After a later change, this loop installs the files, and restarts one node at a time"
		}
		a.Printlnf("\n%s:\n  sh %s", task, clikit.ShellQuote(p.dir.path(restartFile)))
		a.Printlnf("For an upgrade, add the command that upgrades the package, such as 'sudo dpkg -i moldau.deb'.")
	case len(running) > 0:
		p.printInstallation(a, running)
	}
	if _, hasTargets := p.writes["prometheus/prometheus.yml"]; hasTargets && p.old != nil {
		a.Printlnf("\nCopy %s to Prometheus, and reload it.", p.dir.path("prometheus"))
	}
}

func (p *plan) printInstallation(a *clikit.App, hosts []host) {
	a.Printlnf("\nCopy each directory to its host, and run its install.sh there:")
	for _, h := range controllersLast(hosts) {
		a.Printlnf("  %s", p.dir.installCommand(h))
	}
}

// startCommand returns a shell command that starts a node of a trial.
func (p *plan) startCommand(h host) string {
	words := []string{"moldau", "start", "--config", p.dir.path(hostPath(h, serverFile))}
	if p.restore != nil {
		words = append(words, p.restoreFlagsOf(h)...)
	}
	for i, word := range words {
		words[i] = clikit.ShellQuote(word)
	}
	return strings.Join(words, " ")
}

// installCommand returns a shell command that installs the directory of a host.
func (d directory) installCommand(h host) string {
	source := d.path(hostPath(h, ""))
	if strings.Contains(source, ":") && !strings.HasPrefix(source, "/") { // scp would take it for a host
		source = "./" + source
	}
	target := strings.TrimSuffix(address(h.Name, 0), "0") // with brackets around an IPv6 address
	return fmt.Sprintf("scp -r %s %s && ssh -t %s 'sudo sh %[3]s/install.sh && rm -r %[3]s'",
		clikit.ShellQuote(source), clikit.ShellQuote(target), h.Name)
}
