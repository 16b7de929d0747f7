package clusterinit

import (
	"fmt"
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
		case len(r.Files) == 0 && p.contexts == nil:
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
		if urls := p.urls("console"); len(urls) > 0 {
			a.Printlnf("the console will be at %s", urls[0])
		}
	} else {
		for _, name := range files {
			a.Printlnf("wrote %s", p.dir.path(name))
		}
		for _, h := range p.old.without(p.layout) {
			a.Printlnf("removed %s; when 'moldau broker decommission %d' has completed, delete %s", h.Name, h.ID, p.dir.path(hostPath(h, "")))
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

// printSteps prints what the user must do with the directories of hosts.
func (p *plan) printSteps(a *clikit.App, hosts []host) {
	if p.isTrial() { // the nodes use their files in place
		hosts = slices.DeleteFunc(hosts, func(h host) bool { return p.old != nil && p.old.has(h) })
	}
	if len(hosts) == 0 {
		return
	}
	// Dedicated controllers start last. Otherwise the services of the first broker would run before there are enough brokers for their topics.
	isController := func(h host) bool { return !h.isBroker() }
	hosts = slices.Concat(slices.DeleteFunc(slices.Clone(hosts), isController), slices.DeleteFunc(hosts, host.isBroker))
	if p.isTrial() {
		a.Printlnf("\nStart each node in its own terminal:")
		for _, h := range hosts {
			a.Printlnf("  moldau start --config %s", clikit.ShellQuote(p.dir.path(hostPath(h, "server.properties"))))
		}
		return
	}
	if p.Store != "" && (p.old == nil || p.old.Store == "") {
		a.Printlnf("\nIf the store needs credentials, put them into the file named environment of each host.")
	}
	a.Printlnf("\nCopy each directory to its host, and run its install.sh there:")
	for _, h := range hosts {
		a.Printlnf("  %s", p.dir.installCommand(h))
	}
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
