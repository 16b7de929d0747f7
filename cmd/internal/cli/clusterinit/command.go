package clusterinit

import (
	"cmp"
	"errors"
	"fmt"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"unicode"

	"github.com/spf13/cobra"

	"github.com/moldau/moldau/cmd/internal/cli/cert"
	"github.com/moldau/moldau/disk/object/storeurl"
	"github.com/moldau/moldau/internal/client/clikit"
	"github.com/moldau/moldau/internal/service"
)

// daysMax keeps a validity period within the range of a duration.
const daysMax = 36500

// options holds the flags.
type options struct {
	dir, name                    string
	hosts, controllers           []string
	addHosts, removeHosts        []string
	racks, with                  []string
	replaceHosts, ports          []string
	extraNames, removeNames      []string
	set, unset                   []string
	data                         string
	restore                      restoreFlags
	store, replicationPath       string
	caCert, caKey, caKeyPassword string
	days                         int
	renew, repair                bool
	dryRun                       *bool
	scope                        cert.ScopeFlags

	given    func(flag string) bool
	services []service.Definition
}

// Command returns the init command. Its --with flag selects from services.
func Command(a *clikit.App, services []service.Definition) *cobra.Command {
	o := options{services: services}
	c := &cobra.Command{
		Use: "init", Short: "Write the certificates, secrets and configuration of a secured cluster", Args: cobra.NoArgs,
		Long: `Write one directory for each host of a cluster with TLS, authentication, ACLs, an audit log
and the services. Also write the administrator's context and client files, and the configuration
of Prometheus. The command does not connect to the hosts: copy each directory to its host, and
run its install.sh there. With loopback addresses, all nodes run on this machine.

The new CA can certify only the hosts within --domains and --networks. By default, those are the
domains of the hosts and the /16 networks of private addresses. A name without a domain, such as
kafka1, permits the same name with the numbers up to 99.

A second run changes what its flags ask for, and updates the files of an earlier version. It
keeps your edits. If it cannot merge a file, it writes the new version with the suffix .new.
The script restart.sh in --dir installs the files, and restarts or upgrades one node at a time.`,
		Example: `  moldau cluster init --hosts kafka1,kafka2,kafka3
  moldau cluster init --hosts 127.0.0.1,127.0.0.2,127.0.0.3 --name trial --dir trial
  moldau cluster init --hosts a,b,c --racks a=east,b=west,c=north --store s3://backups/prod --ca-cert ca.crt --ca-key ca.key
  moldau cluster init --add-hosts kafka4
  moldau cluster init --remove-hosts kafka4
  moldau cluster init --replace-hosts kafka1=kafka5
  moldau cluster init --set auto.create.topics.enable=false
  moldau cluster init --restore s3://backups/prod --store s3://backups/prod-2
  moldau cluster init --dir drill --name drill --hosts drill1 --restore s3://backups/prod --drill
  moldau cluster init --renew-certificates`,
	}
	f := c.Flags()
	f.StringVar(&o.dir, "dir", "cluster", "directory for the files")
	f.StringVar(&o.name, "name", "moldau", "name of the cluster and of the administrator's context")
	f.StringArrayVar(&o.hosts, "hosts", nil, "`list` of the names or IP addresses of the brokers; up to three of them are also controllers")
	f.StringArrayVar(&o.controllers, "controllers", nil, "`list` of the hosts of dedicated controllers, which replace the controllers among the brokers")
	f.StringArrayVar(&o.racks, "racks", nil, "`list` with the rack or zone of each broker, as HOST=RACK,...")
	f.StringArrayVar(&o.with, "with", []string{"all"}, "`list` of the services on each broker: their names, all (registry, connect, console and sql), or none")
	f.StringVar(&o.store, "store", "", "URL of an object store, such as s3://BUCKET/PREFIX; enables backups")
	f.StringVar(&o.replicationPath, "replication-path", "", "how new topics replicate between racks: network, or store, which requires --racks and --store")
	f.StringVar(&o.caCert, "ca-cert", "", "PEM `file` with the certificate of your own CA, followed by those of its issuers")
	f.StringVar(&o.caKey, "ca-key", "", "PEM `file` with the key of that CA; it is never copied")
	f.StringVar(&o.caKeyPassword, "ca-key-password-file", "", "file that contains the password of --ca-key")
	f.IntVar(&o.days, "days", 365, "validity period of new certificates in days")
	f.StringArrayVar(&o.addHosts, "add-hosts", nil, "`list` of brokers to add to the cluster in --dir")
	f.StringArrayVar(&o.removeHosts, "remove-hosts", nil, "`list` of decommissioned brokers to remove from the files")
	f.BoolVar(&o.renew, "renew-certificates", false, "replace the key and the certificate of each host")
	f.BoolVar(&o.repair, "repair", false, "write missing files and the context again, and update the paths after --dir has moved")
	f.StringArrayVar(&o.replaceHosts, "replace-hosts", nil,
		"`list` of lost hosts that get a new machine, as HOST or HOST=NEW; the node IDs stay")
	f.StringArrayVar(&o.set, "set", nil,
		"property of all nodes as `NAME=VALUE`, or of a service as SERVICE:NAME=VALUE (repeatable)")
	f.StringArrayVar(&o.unset, "unset", nil, "`list` of the properties of --set to remove")
	f.StringArrayVar(&o.extraNames, "extra-names", nil,
		"`list` of further names or IP addresses in the certificates, as NAME for all hosts or HOST=NAME")
	f.StringArrayVar(&o.removeNames, "remove-names", nil, "`list` of the elements of --extra-names to remove")
	f.StringVar(&o.data, "data", "", "`directory` for the data on each host (default "+stateDefault+")")
	f.StringArrayVar(&o.ports, "ports", nil,
		"`list` of ports as NAME=PORT, for kafka, controller, http, postgres or a service")
	o.restore.add(c)
	o.scope.Add(c)
	o.dryRun, o.given = clikit.DryRunFlag(c), f.Changed
	c.RunE = func(*cobra.Command, []string) error {
		if err := o.splitLists(); err != nil {
			return err
		}
		p, err := o.plan(a)
		if err != nil {
			return err
		}
		if !*o.dryRun {
			if err := p.apply(); err != nil {
				return err
			}
		}
		return p.print(a, *o.dryRun)
	}
	return c
}

// splitLists replaces the values of the list flags with their elements.
func (o *options) splitLists() (err error) {
	for _, list := range []*[]string{&o.hosts, &o.controllers, &o.addHosts, &o.removeHosts} {
		if *list, err = parseHosts(*list); err != nil {
			return err
		}
	}
	others := []*[]string{&o.racks, &o.with, &o.replaceHosts, &o.ports, &o.extraNames, &o.removeNames, &o.unset}
	for _, list := range others {
		*list = clikit.SplitNames(*list)
	}
	return nil
}

// describe returns the layout that the flags ask for. It also notes the replaced hosts and the restore in the plan.
func (o *options) describe(p *plan) (l *layout, err error) {
	old := p.old
	switch {
	case o.checkDays() != nil:
		return nil, o.checkDays()
	case o.scope.Given() && o.caCert != "":
		return nil, errors.New(ownScopeMessage)
	case (o.caCert == "") != (o.caKey == ""):
		return nil, errors.New("--ca-cert and --ca-key must be used together")
	case old == nil:
		l, err = o.newLayout()
	default:
		l, err = o.changedLayout(p)
	}
	if err != nil {
		return nil, err
	}
	if old == nil || o.repair {
		if l.Directory, err = filepath.Abs(o.dir); err != nil {
			return nil, err
		}
	}
	if old == nil || o.given("with") {
		if l.Services, err = o.selectServices(); err != nil {
			return nil, err
		}
	}
	if err := o.describeSettings(p, l); err != nil {
		return nil, err
	}
	if o.store != "" {
		if err := checkStore(o.store); err != nil {
			return nil, fmt.Errorf("invalid value for --store: %w", err)
		}
		l.Store = o.store
	}
	l.ReplicationPath = cmp.Or(o.replicationPath, l.ReplicationPath)
	if o.caCert != "" {
		var keyErr error
		l.CACert, err = filepath.Abs(o.caCert)
		l.CAKey, keyErr = filepath.Abs(o.caKey)
		err = errors.Join(err, keyErr)
	}
	return l, errors.Join(err, l.check())
}

func (o *options) describeSettings(p *plan, l *layout) (err error) {
	isNew := p.old == nil
	if o.data != "" {
		data := path.Clean(o.data)
		if !isNew && data != cmp.Or(l.Data, stateDefault) && o.restore.url == "" {
			return errors.New("--data changes only with --restore, or the nodes would start without their records")
		}
		l.Data = data
	}
	p.restore, err = o.restore.describe(l, isNew, o.store)
	return errors.Join(err, l.setPorts(o.ports, p.defaultPorts, isNew || p.restore != nil),
		l.setNames(o.extraNames, o.removeNames), l.setProperties(o.set, o.unset))
}

const ownScopeMessage = "--domains and --networks apply only to a generated CA, not to your own"

func (o *options) checkDays() error {
	if o.days < 1 || o.days > daysMax {
		return fmt.Errorf("invalid value \"%d\" for --days: must be between 1 and %d", o.days, daysMax)
	}
	return nil
}

func checkStore(url string) error {
	if strings.ContainsFunc(url, unicode.IsSpace) || strings.Contains(url, "${") {
		return errors.New("the URL must not contain spaces or ${")
	}
	return storeurl.Check(url)
}

func (o *options) newLayout() (*layout, error) {
	switch {
	case len(o.addHosts)+len(o.removeHosts)+len(o.replaceHosts) > 0 || o.renew || o.repair:
		return nil, fmt.Errorf("%s contains no cluster: name the cluster's directory with --dir", o.dir)
	case len(o.hosts) == 0:
		return nil, errors.New("a new cluster needs --hosts")
	}
	l := &layout{Name: o.name}
	l.add(o.controllers, host{Role: controllerOnly})
	l.add(o.hosts, host{Role: brokerOnly})
	if err := l.setRacks(o.racks); err != nil {
		return nil, err
	}
	if len(o.controllers) == 0 {
		l.chooseVoters()
	}
	if len(o.hosts) >= votersDefault {
		l.Replicas = votersDefault
	}
	return l, nil
}

func (o *options) changedLayout(p *plan) (_ *layout, err error) {
	old := p.old
	differs := func(given []string, hosts []host) bool {
		return !slices.Equal(slices.Sorted(slices.Values(given)), slices.Sorted(slices.Values(names(hosts))))
	}
	brokers := old.where(host.isBroker)
	switch {
	case o.given("hosts") && differs(o.hosts, old.seeds()) && differs(o.hosts, brokers):
		return nil, fmt.Errorf("%s describes a cluster with the brokers %s: add one with --add-hosts, or choose another --dir", o.dir, strings.Join(names(brokers), ","))
	case o.given("controllers") && differs(o.controllers, old.where(func(h host) bool { return !h.isBroker() })):
		return nil, fmt.Errorf("%s describes a cluster with other controllers: change them with 'moldau cluster quorum', or choose another --dir", o.dir)
	case o.given("name") && o.name != old.Name:
		return nil, fmt.Errorf("%s describes the cluster %s: choose another --dir", o.dir, old.Name)
	}
	for _, name := range o.addHosts {
		if slices.Contains(names(old.Hosts), name) {
			return nil, fmt.Errorf("%s is already a host of the cluster", name)
		}
	}
	l := *old
	l.Hosts = slices.Clone(old.Hosts)
	if p.replaced, err = l.replace(o.replaceHosts); err != nil {
		return nil, err
	}
	l.add(o.addHosts, host{Role: brokerOnly, Added: true})
	for _, name := range o.removeHosts {
		if err := l.remove(name); err != nil {
			return nil, err
		}
	}
	return &l, l.setRacks(o.racks)
}

// selectServices returns the services of --with. A mirror is not available, because it needs another cluster.
func (o *options) selectServices() ([]string, error) {
	selected, available := []string{}, []string{}
	for _, def := range o.services {
		if len(def.Remotes) > 0 {
			continue
		}
		available = append(available, def.Name)
		if slices.Contains(o.with, def.Name) || slices.Contains(o.with, "all") && !def.OnRequest {
			selected = append(selected, def.Name)
		}
	}
	for _, name := range o.with {
		if name != "all" && !slices.Contains(available, name) && !slices.Equal(o.with, []string{"none"}) {
			return nil, fmt.Errorf("invalid value %q for --with: must be %s or all, or only none", name, strings.Join(available, ", "))
		}
	}
	return selected, nil
}
