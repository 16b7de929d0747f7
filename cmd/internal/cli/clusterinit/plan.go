package clusterinit

import (
	"crypto/rand"
	"errors"
	"fmt"
	"path"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/moldau/moldau/cmd/internal/cli/cert"
	"github.com/moldau/moldau/internal/client/clikit"
	"github.com/moldau/moldau/secure"
)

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
	// replaced has the hosts of --replace-hosts, by their new names.
	replaced []string
	// assigned has the properties of --set, as NAME or SERVICE:NAME.
	assigned []string
	// restore has the flags with which the nodes restore a backup, or is nil.
	restore []string
	// isReleased is set if version 0.5.0 has written the directory, and isRotating during a rotation of its secrets.
	isReleased, isRotating bool
}

// plan checks all input, and returns the changes. It writes nothing.
func (o *options) plan(a *clikit.App) (p *plan, err error) {
	p = &plan{dir: directory(o.dir), writes: tree{}, renderer: renderer{defaultPorts: defaultPorts(o.services)}}
	if p.old, err = p.dir.layout(); err != nil {
		return nil, err
	}
	if p.layout, err = o.describe(p); err != nil {
		return nil, clikit.Usagef("%v", err)
	}
	for _, name := range p.Services {
		if p.defaultPorts[name] == 0 {
			return nil, fmt.Errorf("%s: unknown service %q", p.dir.path(layoutFile), name)
		}
	}
	for _, pair := range o.set {
		key, _, _ := strings.Cut(pair, "=")
		p.assigned = append(p.assigned, strings.TrimSpace(key))
	}
	if err := p.checkProperties(p.assigned, o.services); err != nil {
		return nil, clikit.Usagef("invalid value for --set: %v", err)
	}
	r, err := p.dir.rotation()
	if err != nil {
		return nil, err
	}
	p.isRotating = r.Stage != idle
	if p.old == nil {
		err = p.planNew(o)
	} else {
		err = p.planChange(o)
	}
	if err == nil && p.restore != nil {
		err = p.planRestore()
	}
	if err == nil {
		err = p.checkNoRotation(r.Stage)
	}
	if err == nil {
		err = p.planContext(a, p.old == nil || o.repair)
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
	p.writes[recordFile] = recordOf(p.writes).file()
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
	if err := errors.Join(p.checkReplacement(), p.checkHostChanges(), p.checkNoRestore()); err != nil {
		return err
	}
	missing, err := p.mergeFiles(o.repair)
	if err != nil {
		return err
	}
	if text, _, _ := p.dir.read(".gitignore"); text == releasedGitIgnore { // any other file is the user's
		p.writes[".gitignore"] = file{gitIgnoreFile, public}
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
		was, _ := p.old.withID(h.ID)
		hasOtherNames := !slices.Equal(p.certifiedNames(h), p.old.certifiedNames(was))
		if !exists || o.renew || hasOtherNames {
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
	err = cert.CheckScope(ca.authority.Scope(), p.certifiedNames(uncertified...))
	if err != nil && p.CAKey == "" {
		return fmt.Errorf("%w: use a name within them, or %s", err, replaceCAAdvice)
	}
	ca.trusted = []byte(p.trusted) // the running nodes trust no other CA
	if _, _, err := ca.issue(names(p.Hosts[:1]), day); err != nil {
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
// A host that has failed can still be removed, and a lost cluster can be restored with the secrets of that stage.
func (p *plan) checkNoRotation(s stage) error {
	conflicts := func(name string) bool {
		hasSecret := p.writes[name].mode == secret || path.Base(name) == trustFile
		return isOfHost(name) && (p.restore == nil || hasSecret)
	}
	if s != idle && slices.ContainsFunc(clikit.SortedKeys(p.writes), conflicts) {
		return fmt.Errorf("a rotation is in progress: '%s' shows how to complete it", s.step().command())
	}
	return nil
}

// checkHostChanges rejects a new host whose directory is left from another node, because its files have
// that node's ID. The directory of an interrupted run of the same command is valid.
func (p *plan) checkHostChanges() error {
	for _, h := range p.without(p.old) {
		text, exists, err := p.dir.read(hostPath(h, serverFile))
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
		keystore, expires, err := ca.issue(p.certifiedNames(h), validity)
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

// planContext adds or updates the administrator's context. It keeps a context of another cluster. Unless
// isRequired is set, it changes only an existing context, and only if the hosts or this version ask for that.
func (p *plan) planContext(a *clikit.App, isRequired bool) (err error) {
	wanted, previous := p.context(), p.renderer
	previous.layout = p.old
	if !isRequired && !p.isReleased && reflect.DeepEqual(previous.context(), wanted) {
		return nil
	}
	if p.contexts, err = a.ReadContexts(); err != nil {
		return err
	}
	existing, exists := p.contexts.Contexts[p.Name]
	ours := existing.CommandConfig == wanted.CommandConfig || p.old != nil && existing.CommandConfig == path.Join(p.old.Directory, adminFile)
	switch {
	case !exists && !isRequired:
		p.contexts = nil
		return nil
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
