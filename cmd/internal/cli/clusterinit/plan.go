package clusterinit

import (
	"crypto/rand"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/moldau/moldau/cmd/internal/cli/cert"
	"github.com/moldau/moldau/internal/client/clikit"
	"github.com/moldau/moldau/secure"
)

// newSuffix ends the name of the new version of a file that the user has edited.
const newSuffix = ".new"

// plan holds the changes of one run.
type plan struct {
	renderer
	dir directory
	// old is nil for a new cluster.
	old    *layout
	writes tree
	// contexts is nil if the user's contexts stay as they are.
	contexts *clikit.ContextFile
	// expires is the end of the new certificates, if there are any.
	expires  time.Time
	warnings []string
	// scope is that of a new CA.
	scope secure.Scope
}

// plan checks all input, and returns the changes. It writes nothing.
func (o *options) plan(a *clikit.App) (p *plan, err error) {
	p = &plan{dir: directory(o.dir), writes: tree{}, renderer: renderer{ports: map[string]int{}}}
	for _, def := range o.services {
		p.ports[def.Name] = def.Port
	}
	if p.old, err = p.dir.layout(); err != nil {
		return nil, err
	}
	if p.layout, err = o.describe(p.old); err != nil {
		return nil, clikit.Usagef("%v", err)
	}
	for _, name := range p.Services {
		if p.ports[name] == 0 {
			return nil, fmt.Errorf("%s: unknown service %q", p.dir.path(layoutFile), name)
		}
	}
	if p.old == nil {
		err = p.planNew(o)
	} else {
		err = p.planChange(o)
		if err == nil {
			err = p.checkNoRotation()
		}
	}
	if err == nil && (p.old == nil || o.repair || !slices.Equal(p.old.Services, p.Services) || !slices.Equal(names(p.old.seeds()), names(p.seeds()))) {
		err = p.planContext(a)
	}
	return p, err
}

func (p *plan) planNew(o *options) (err error) {
	var ca *issuer
	var key []byte
	if p.CAKey == "" {
		p.scope, err = o.scopeOf(p.layout, secure.Scope{})
		if err != nil {
			return err
		}
		ca, key, err = newIssuer(p.Name, p.scope)
	} else {
		ca, err = p.readIssuer(o)
	}
	if err != nil {
		return err
	}
	p.secrets, p.trusted = secrets{rand.Text(), rand.Text(), rand.Text(), rand.Text()}, string(ca.trusted)
	if p.writes, err = p.files(); err != nil {
		return err
	}
	p.writes[layoutFile], p.writes[secretsFile], p.writes[trustFile] = p.layout.file(), p.secrets.file(), file{p.trusted, public}
	p.writes[".gitignore"] = file{gitIgnoreFile, public}
	if key != nil {
		p.writes[caKeyFile] = file{string(key), secret}
	}
	if len(p.where(host.isVoter)) < votersDefault || p.Replicas == 0 {
		p.warn("with fewer than three controllers or three brokers, the cluster does not tolerate the failure of a host")
	}
	return p.issue(ca, p.Hosts, o.days)
}

func (p *plan) planChange(o *options) (err error) {
	if p.secrets, err = p.dir.secrets(); err != nil {
		return err
	}
	if p.trusted, err = p.dir.irreplaceable(trustFile); err != nil {
		return err
	}
	err = p.checkScopeFlags(o)
	if err != nil {
		return err
	}
	if err := p.checkHostChanges(); err != nil {
		return err
	}
	missing, err := p.mergeFiles(o.repair)
	if err != nil {
		return err
	}
	var uncertified []host
	for _, h := range p.Hosts {
		_, exists, err := p.dir.read(hostPath(h, keystoreFile))
		if err != nil {
			return err
		}
		if !exists && p.old.has(h) {
			missing = append(missing, hostPath(h, keystoreFile))
		}
		if !exists || o.renew {
			uncertified = append(uncertified, h)
		}
	}
	if len(missing) > 0 && !o.repair {
		return fmt.Errorf("%s is incomplete: %s is missing (%d in total); restore the files, or write them again with --repair", p.dir, missing[0], len(missing))
	}
	if description := p.layout.file(); description != p.old.file() {
		p.writes[layoutFile] = description
	}
	if len(uncertified) == 0 && p.CACert == p.old.CACert && p.CAKey == p.old.CAKey { // the CA's key may be offline
		return nil
	}
	ca, err := p.readIssuer(o)
	if err != nil {
		return err
	}
	err = cert.CheckScope(ca.authority.Scope(), names(uncertified))
	if err != nil && p.CAKey == "" {
		return fmt.Errorf("%w: use a name within them, or %s", err, replaceCAAdvice)
	}
	ca.trusted = []byte(p.trusted) // the running nodes trust no other CA
	if _, _, err := ca.issue(p.Hosts[0].Name, day); err != nil {
		return err
	}
	return p.issue(ca, uncertified, o.days)
}

const replaceCAAdvice = "replace the CA with 'moldau cluster rotate-secrets start' and --domains or --networks"

// checkScopeFlags accepts the flags with which the CA was created, so that the first command can be repeated.
func (p *plan) checkScopeFlags(o *options) error {
	if !o.scope.Given() {
		return nil
	}
	scope, err := o.scope.Scope()
	if err != nil {
		return err
	}
	ca, err := p.readIssuer(o)
	if err == nil && cert.Describe(ca.authority.Scope()) != cert.Describe(scope) {
		err = errors.New("the domains and networks of a CA cannot change: " + replaceCAAdvice)
	}
	return err
}

// checkNoRotation rejects a change of a host's files during a rotation, because it would use the wrong secrets.
// A host that has failed can still be removed.
func (p *plan) checkNoRotation() error {
	r, err := p.dir.rotation()
	ofHost := func(name string) bool { return strings.HasPrefix(name, "hosts/") }
	if err == nil && r.Stage != idle && slices.ContainsFunc(clikit.SortedKeys(p.writes), ofHost) {
		err = fmt.Errorf("a rotation is in progress: '%s' shows how to complete it", r.Stage.step().command())
	}
	return err
}

// checkHostChanges rejects a new host whose directory is left from another node, because its files have
// that node's ID. The directory of an interrupted run of the same command is valid.
func (p *plan) checkHostChanges() error {
	for _, h := range p.without(p.old) {
		text, exists, err := p.dir.read(hostPath(h, "server.properties"))
		if err != nil {
			return err
		}
		if exists && text != p.serverProperties(h) {
			return fmt.Errorf("%s is left from an earlier run: delete it", p.dir.path(hostPath(h, "")))
		}
	}
	if brokers := len(p.where(host.isBroker)); brokers < p.Replicas && len(p.old.without(p.layout)) > 0 {
		p.warn("%d brokers remain, but new topics have %d replicas by default: add a host, or change default.replication.factor", brokers, p.Replicas)
	}
	return nil
}

// mergeFiles plans the files that the new layout changes, and those that are missing. It returns the
// missing files of the old layout.
func (p *plan) mergeFiles(repair bool) (missing []string, err error) {
	previous := p.renderer
	previous.layout = p.old
	before, err := previous.files()
	if err != nil {
		return nil, err
	}
	after, err := p.files()
	if err != nil {
		return nil, err
	}
	for _, name := range clikit.SortedKeys(after) {
		was, known := before[name]
		text, exists, err := p.dir.read(name)
		switch {
		case err != nil:
			return nil, err
		case !exists && !repair && isDashboardOrRule(name):
		case !exists:
			p.writes[name] = after[name]
			if known {
				missing = append(missing, name)
			}
		case text == after[name].text:
		case after[name] == was:
			p.noteEdit(name)
		case text == was.text:
			p.writes[name] = after[name]
		default:
			p.writes[name+newSuffix] = after[name]
			p.warn("%s has been edited, so its new version is %[1]s%s: merge the two", p.dir.path(name), newSuffix)
		}
	}
	return missing, nil
}

// isDashboardOrRule reports whether a file is one that moldau monitoring export also writes. A later
// version can have more of them, so their absence is not an error.
func isDashboardOrRule(name string) bool {
	return strings.HasPrefix(name, "grafana/") || strings.HasPrefix(name, "prometheus/alerts")
}

// noteEdit warns that new hosts do not have the user's edits of the first broker's file.
func (p *plan) noteEdit(name string) {
	if added := p.without(p.old); len(added) > 0 && name == hostPath(p.seeds()[0], path.Base(name)) {
		p.warn("%s has been edited: make the same changes for %s", p.dir.path(name), strings.Join(names(added), ", "))
	}
}

func (p *plan) warn(format string, args ...any) {
	p.warnings = append(p.warnings, fmt.Sprintf(format, args...))
}

func (p *plan) readIssuer(o *options) (ca *issuer, err error) {
	password := ""
	if o.caKeyPassword != "" {
		if password, err = clikit.ReadPassword(o.caKeyPassword); err != nil {
			return nil, err
		}
	}
	if p.CAKey == "" {
		return readIssuer(p.dir.path(trustFile), p.dir.path(caKeyFile), password)
	}
	return readIssuer(p.CACert, p.CAKey, password)
}

func (p *plan) issue(ca *issuer, hosts []host, days int) error {
	validity := time.Duration(days) * day
	for _, h := range hosts {
		keystore, expires, err := ca.issue(h.Name, validity)
		if err != nil {
			return err
		}
		p.writes[hostPath(h, keystoreFile)], p.expires = file{string(keystore), secret}, expires
	}
	if len(hosts) > 0 && time.Until(p.expires) < validity-day {
		p.warn("the certificates expire with their CA, earlier than --days asks for")
	}
	return nil
}

// planContext adds or updates the administrator's context. It keeps a context of another cluster.
func (p *plan) planContext(a *clikit.App) (err error) {
	if p.contexts, err = a.ReadContexts(); err != nil {
		return err
	}
	wanted := p.context()
	existing, exists := p.contexts.Contexts[p.Name]
	ours := existing.CommandConfig == wanted.CommandConfig || p.old != nil && existing.CommandConfig == path.Join(p.old.Directory, adminFile)
	switch {
	case p.contexts.Path == "":
		return fmt.Errorf("cannot save the context %s without a home directory: set HOME or MOLDAU_CONTEXTS_FILE", p.Name)
	case exists && !ours && p.old == nil:
		return fmt.Errorf("the context %s already exists: choose another --name, or delete it with 'moldau context delete %[1]s'", p.Name)
	case exists && !ours:
		p.warn("the context %s does not use %s, and stays as it is", p.Name, wanted.CommandConfig)
		p.contexts = nil
		return nil
	}
	if len(p.contexts.Contexts) == 0 {
		p.contexts.Current = p.Name
	}
	p.contexts.Contexts[p.Name] = wanted
	return nil
}

func (p *plan) apply() error {
	write := p.dir.update
	if p.old == nil {
		write = p.dir.create
	}
	if err := write(p.writes); err != nil {
		return err
	}
	if p.contexts == nil {
		return nil
	}
	if err := p.contexts.Save(); err != nil {
		return fmt.Errorf("%w; the files in %s are complete, and --repair adds the context", err, p.dir)
	}
	return nil
}
