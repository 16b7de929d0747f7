package clusterinit

import (
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"github.com/moldau/moldau/cmd/internal/cli/cert"
	"github.com/moldau/moldau/internal/client/clikit"
	"github.com/moldau/moldau/internal/security/rulecheck"
	"github.com/moldau/moldau/internal/service"
)

// changesTimeouts is the time for all changes of the users in one step, as a multiple of --timeout.
const changesTimeouts = 10

// RotateCommand returns the rotate-secrets command.
func RotateCommand(a *clikit.App, services []service.Definition) *cobra.Command {
	o := &options{services: services}
	subcommand := func(s step, short, long string) *cobra.Command {
		c := &cobra.Command{Use: string(s), Short: short, Long: long, Args: cobra.NoArgs}
		c.Flags().StringVar(&o.dir, "dir", "cluster", "directory that 'moldau cluster init' has written")
		c.RunE = func(*cobra.Command, []string) error { return o.rotate(a, s) }
		return c
	}
	start := subcommand(stepStart, "Generate new secrets and a new CA, which the nodes accept with the old ones",
		`Generate new passwords, a new metrics token, a new CA and new certificates, and write them to
the hosts' directories. After a rolling restart, the nodes accept the old and the new secrets.

The new CA keeps the domains and networks of the old one, unless you give others. Your own CA
stays, and issues the new certificates.`)
	o.scope.Add(start)
	start.Flags().IntVar(&o.days, "days", 365, "validity period of the new certificates in days")
	start.Flags().StringVar(&o.caKeyPassword, "ca-key-password-file", "",
		"file that contains the password of the CA's key")
	c := clikit.Parent("rotate-secrets", "Replace the generated secrets and the CA of a running cluster", start,
		subcommand(stepSwitch, "Invalidate the old secrets, after all clients trust the new CA",
			`Invalidate the old passwords, and write the hosts' directories without the old CA and the old
metrics token. After the rolling restart, a client that trusts only the old CA cannot connect.`),
		subcommand(stepFinish, "Remove the interim users, and list the secrets to change elsewhere", ""))
	c.Long = `Replace the secrets of a cluster from 'moldau cluster init' without downtime: the passwords of the
nodes, the services and the administrator, the metrics token, the certificates and the CA.

Run start, switch and finish in this order. The first two are followed by a rolling restart.
Each step checks that all hosts have completed the previous one. You can repeat a step, which
then shows what remains to do.`
	return c
}

// rotator is one run of rotate-secrets.
type rotator struct {
	app     *clikit.App
	options *options
	// plan has the directory, the layout and the trusted certificates.
	*plan
	state rotation
}

func (o *options) rotate(a *clikit.App, s step) error {
	err := a.RejectSecurityFlags("rotate-secrets", "it connects with the files in --dir")
	if err != nil {
		return err
	}
	r := &rotator{app: a, options: o, plan: &plan{dir: directory(o.dir)}}
	r.defaultPorts = defaultPorts(o.services)
	err = r.read()
	if err != nil {
		return err
	}
	ctx, stop := clikit.Interruptible()
	defer stop()
	if s == stepStart {
		err = r.prepare()
	}
	if err != nil {
		return err
	}
	reports := r.nodes().reports(ctx)
	next, err := decide(r.state.Stage, s, reports)
	switch {
	case err != nil:
		return err
	case next == nothing:
		a.Printlnf("no rotation is in progress")
		return nil
	case next == advance:
		err = r.advance(ctx, s)
	}
	if err != nil {
		return err
	}
	if s == stepFinish {
		r.printRemaining()
		return nil
	}
	return r.writeFiles(pending(r.state.Stage, reports))
}

func (r *rotator) read() (err error) {
	r.layout, err = r.dir.layout()
	if err != nil {
		return err
	}
	if r.layout == nil {
		return clikit.Usagef("%s contains no cluster: name the cluster's directory with --dir", r.dir)
	}
	r.trusted, err = r.dir.irreplaceable(trustFile)
	if err != nil {
		return err
	}
	r.state, err = r.dir.rotation()
	if err != nil || r.state.Stage != idle {
		return err
	}
	s, err := r.dir.secrets()
	r.state.Old = map[string]string{adminKey: s.admin, nodeKey: s.node, servicesKey: s.services, metricsKey: s.metrics}
	return err
}

// prepare checks the input of the step start, and generates a new rotation. It writes nothing.
func (r *rotator) prepare() error {
	o := r.options
	switch {
	case o.checkDays() != nil:
		return clikit.Usagef("%v", o.checkDays())
	case o.scope.Given() && r.CAKey != "":
		return clikit.Usagef(ownScopeMessage)
	case r.state.Stage != idle:
		return r.checkSameScope()
	}
	err := r.state.generate(r.plan, o)
	if err != nil {
		return err
	}
	_, err = r.state.files(r.dir, r.layout, switched) // reads all files that the rotation needs
	if err == nil {
		_, err = r.state.files(r.dir, r.layout, started)
	}
	return err
}

// checkSameScope rejects a repeated start that asks for another CA.
func (r *rotator) checkSameScope() error {
	if !r.options.scope.Given() {
		return nil
	}
	scope, err := r.options.scope.Scope()
	if err != nil {
		return err
	}
	existing, err := r.state.describeCA()
	if err == nil && existing != cert.Describe(scope) {
		err = fmt.Errorf("the rotation in progress has a CA for %s: complete it, and start another one", existing)
	}
	return err
}

func (r *rotator) nodes() nodes {
	return nodes{renderer: r.renderer, rotation: &r.state, timeout: r.app.Timeout}
}

// advance makes the changes of a step in the cluster's users, and stores the progress.
func (r *rotator) advance(ctx context.Context, s step) error {
	ctx, cancel := context.WithTimeout(ctx, changesTimeouts*r.app.Timeout)
	defer cancel()
	// The writer of the audit topic signs in like a service.
	u := users{nodes: r.nodes(), services: []string{rulecheck.ReservedPrefix + "audit"}}
	for _, def := range r.options.services {
		u.services = append(u.services, rulecheck.ReservedPrefix+def.Name)
		if def.SecondUser != nil {
			u.services = append(u.services, rulecheck.ReservedPrefix+def.SecondUser.Name)
		}
	}
	connector, err := u.asNode()
	if err != nil {
		return err
	}
	u.client, err = connector.Connect(ctx)
	if err != nil {
		return err
	}
	defer u.client.Close()
	enter := func(s stage) func(context.Context) error {
		return func(context.Context) error { return r.state.save(r.dir, s) }
	}
	// The state goes first, because an interrupted removal must not leave a part of it.
	end := func(context.Context) error {
		return errors.Join(os.Remove(r.dir.path(rotationFile)), os.RemoveAll(r.dir.path(rotationDir)))
	}
	changes := map[step][]func(context.Context) error{
		stepStart:  {u.checkMembers, enter(starting), u.admitBoth, enter(started)},
		stepSwitch: {u.checkMembers, u.checkInterimRights, enter(switching), u.revokeOld, enter(switched)},
		stepFinish: {u.checkInterimRights, r.completeFiles, u.removeInterim, end},
	}
	for _, change := range changes[s] {
		err := change(ctx)
		if err != nil {
			return err
		}
	}
	return nil
}

// completeFiles writes the files of the step switch again, in case that step was interrupted after the hosts' files.
func (r *rotator) completeFiles(context.Context) error {
	files, err := r.state.files(r.dir, r.layout, switched)
	if err != nil {
		return err
	}
	return r.dir.update(files)
}

// writeFiles writes the files of the current stage, and prints the next tasks.
func (r *rotator) writeFiles(hosts []hostReport) error {
	files, err := r.state.files(r.dir, r.layout, r.state.Stage)
	if err != nil {
		return err
	}
	if !r.isTrial() {
		files[applyFile] = r.applyScript(hosts)
	}
	err = r.dir.update(files)
	if err != nil {
		return err
	}
	return r.printTasks(hosts)
}

// applyScript returns a script that installs the directories of hosts, and restarts one node at a time.
func (r *rotator) applyScript(reports []hostReport) file {
	var hosts []host
	for _, report := range reports {
		hosts = append(hosts, report.host)
	}
	return r.script(restartScript, hosts, "..")
}
