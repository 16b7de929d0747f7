package clusterinit

import (
	"strings"

	"github.com/moldau/moldau/internal/client/clikit"
)

// printTasks prints what the user must do before the next step.
func (r *rotator) printTasks(hosts []hostReport) error {
	a := r.app
	if r.state.Stage == switched {
		a.Printlnf("the old passwords are invalid; the new ones are in %s", r.dir.path(secretsFile))
		a.Printlnf("if you have changed the password of %s yourself, it stays as it is", adminUser)
	} else if r.state.NewCA != "" {
		scope, err := r.state.describeCA()
		if err != nil {
			return err
		}
		a.Printlnf("the new CA can certify only hosts within %s", scope)
	}
	var tasks []string
	switch {
	case len(hosts) == 0:
		a.Printlnf("all hosts run with the new files")
	case r.isTrial():
		tasks = append(tasks, "Restart these nodes one at a time: "+hostNames(hosts))
	default:
		tasks = append(tasks, "Install the new files on "+hostNames(hosts)+", and restart one node at a time:\n"+
			"     sh "+clikit.ShellQuote(r.dir.path(applyFile)))
	}
	next := stepFinish
	if r.state.Stage == started {
		next = stepSwitch
		if r.state.NewCA != "" {
			tasks = append(tasks, "Then replace the CA in all clients and browsers with "+r.dir.path(clientTrustFile)+
				", and restart the clients.")
		}
		tasks = append(tasks, "Then copy "+r.dir.path("prometheus")+" to Prometheus, which needs the new token.")
	}
	tasks = append(tasks, "Continue with: "+next.command())
	a.Printlnf("")
	for i, task := range tasks {
		a.Printlnf("%d. %s", i+1, task)
	}
	return nil
}

func hostNames(hosts []hostReport) string {
	var all []string
	for _, h := range hosts {
		all = append(all, h.Name)
	}
	return strings.Join(all, ", ")
}

// printRemaining lists the secrets that a removed host may know, and that the rotation cannot replace.
func (r *rotator) printRemaining() {
	a := r.app
	a.Printlnf("the rotation is complete; back up %s again", r.dir)
	a.Printlnf("\nThe cluster now rejects the old secrets. Update these places:")
	a.Printlnf("  - the copies of %s, and other uses of the administrator's password", r.dir.path("admin"))
	if r.state.NewCA != "" {
		a.Printlnf("  - truststores and browsers that still have the old CA, and the copies of %s", caKeyFile)
	} else {
		a.Printlnf("  - your CA: revoke the old certificates, which clients otherwise accept until they expire")
	}
	a.Printlnf("\nIf a host was lost or compromised, also replace the secrets that it could read:")
	a.Printlnf("  - the passwords of applications and people: moldau user copy")
	if r.Store != "" {
		a.Printlnf("  - the credentials of the object store, in each host's file environment")
	}
	a.Printlnf("  - the passwords in the configurations of connectors and services")
	a.Printlnf("  - the secrets that you have added, such as a master key or delegation.token.secret.key")
	a.Printlnf("Then look for unknown users and ACLs: moldau user list, moldau acl list")
}
