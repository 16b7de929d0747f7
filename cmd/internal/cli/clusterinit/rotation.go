package clusterinit

import (
	"crypto/rand"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/moldau/moldau/cmd/internal/cli/cert"
	"github.com/moldau/moldau/internal/client/clikit"
	"github.com/moldau/moldau/secure"
)

// The directory rotation exists while a rotation is in progress.
const (
	rotationDir     = "rotation"
	rotationFile    = rotationDir + "/state.json"
	clientTrustFile = rotationDir + "/" + trustFile
	applyFile       = rotationDir + "/apply.sh"
)

const (
	// interimSuffix ends the names of the services' users between the two restarts.
	interimSuffix  = "-interim"
	suffixProperty = "moldau.services.user.suffix"

	// A user has one password for each mechanism. Between the two restarts, the nodes use the new password with
	// the interim mechanism, while the usual one still accepts the old password.
	usualMechanism, interimMechanism = "SCRAM-SHA-512", "SCRAM-SHA-256"

	// interimSettings is appended to server.properties, which keeps the user's edits.
	interimSettings = `
# BEGIN of the interim settings. 'moldau cluster rotate-secrets switch' removes them.
sasl.mechanism.inter.broker.protocol=` + interimMechanism + `
sasl.mechanism.controller.protocol=` + interimMechanism + `
` + suffixProperty + `=` + interimSuffix + `
# END of the interim settings.
`
)

// rotation is the content of rotationFile. It has all random values, so that each step can be repeated.
type rotation struct {
	Stage stage             `json:"stage"`
	Old   map[string]string `json:"oldSecrets"`
	New   map[string]string `json:"newSecrets"`
	// Keystores holds the new key and certificate of each host.
	Keystores map[string]string `json:"keystores"`

	// The remaining fields are PEM text. They are empty if the cluster has the user's own CA, which stays.
	OldCA    string `json:"oldCa,omitempty"`
	NewCA    string `json:"newCa,omitempty"`
	NewCAKey string `json:"newCaKey,omitempty"`
	// CrossSigned leads the clients that trust only OldCA to NewCA.
	CrossSigned string `json:"crossSigned,omitempty"`
}

// rotation returns the rotation in progress. Without one, the stage is idle.
func (d directory) rotation() (r rotation, err error) {
	text, exists, err := d.read(rotationFile)
	if !exists {
		return r, err
	}
	err = json.Unmarshal([]byte(text), &r)
	if err == nil && !slices.Contains([]stage{starting, started, switching, switched}, r.Stage) {
		err = fmt.Errorf("unknown stage %q", r.Stage)
	}
	if err != nil {
		return r, fmt.Errorf("%s: %w: restore it from your backup", d.path(rotationFile), err)
	}
	return r, nil
}

// save stores the rotation with a new stage.
func (r *rotation) save(d directory, s stage) error {
	r.Stage = s
	text, _ := json.MarshalIndent(r, "", "  ") // only strings
	return d.update(tree{rotationDir + "/.gitignore": {"*\n", public}, rotationFile: {string(text) + "\n", secret}})
}

// generate creates the new secrets, the new CA and the new certificates.
func (r *rotation) generate(p *plan, o *options) error {
	r.New = map[string]string{}
	for _, name := range clikit.SortedKeys(r.Old) {
		r.New[name] = rand.Text()
	}
	ca, err := p.readIssuer(o)
	if err != nil {
		return err
	}
	ca.trusted = []byte(p.trusted)
	_, _, err = ca.issue(names(p.Hosts[:1]), day) // the running nodes must trust the CA
	if err == nil && p.CAKey == "" {
		ca, err = r.replace(ca, p.layout, o)
	}
	if err != nil {
		return err
	}
	r.Keystores = map[string]string{}
	for _, h := range p.Hosts {
		keystore, _, err := ca.issue(p.certifiedNames(h), time.Duration(o.days)*day)
		if err != nil {
			return err
		}
		r.Keystores[h.Name] = string(keystore)
	}
	return nil
}

// replace creates the successor of a generated CA.
func (r *rotation) replace(old *issuer, l *layout, o *options) (*issuer, error) {
	scope, err := o.scopeOf(l, old.authority.Scope())
	if err != nil {
		return nil, err
	}
	ca, key, err := newIssuer(l.Name, scope)
	if err != nil {
		return nil, err
	}
	crossSigned, err := old.authority.CrossSign(rand.Reader, ca.authority)
	r.OldCA = string(old.authority.Certificate())
	r.NewCA = string(ca.trusted)
	r.NewCAKey = string(key)
	r.CrossSigned = string(crossSigned)
	return ca, err
}

// describeCA returns the domains and networks of the new CA.
func (r *rotation) describeCA() (string, error) {
	ca, err := secure.ReadAuthority([]byte(r.NewCAKey))
	if err != nil {
		return "", err
	}
	return cert.Describe(ca.Scope()), nil
}

// files returns the files of the stage started or switched. It edits the existing files instead of rendering
// them, because they can have the user's edits, or be from an earlier version.
func (r *rotation) files(d directory, l *layout, s stage) (tree, error) {
	all := tree{}
	var errs []error
	edit := func(name string, mode fs.FileMode, change func(string) string) {
		text, err := d.irreplaceable(name)
		errs = append(errs, err)
		all[name] = file{change(text), mode}
	}
	trust := r.withoutOldCA
	if s == started {
		trust = r.withNewCA
	}
	token := r.New[metricsKey] + "\n"
	for _, h := range l.Hosts {
		if r.Keystores[h.Name] == "" {
			return nil, fmt.Errorf("%s was added during the rotation: remove it with --remove-hosts", h.Name)
		}
		edit(hostPath(h, trustFile), public, trust)
		edit(hostPath(h, secretsFile), secret, r.withNewSecrets)
		if s == switched {
			edit(hostPath(h, "server.properties"), public, withoutInterimSettings)
			all[hostPath(h, tokenFile)] = file{token, secret}
			all[hostPath(h, keystoreFile)] = file{r.Keystores[h.Name], secret}
			continue
		}
		edit(hostPath(h, "server.properties"), public, withInterimSettings)
		edit(hostPath(h, tokenFile), secret, func(old string) string { return token + strings.TrimPrefix(old, token) })
		all[hostPath(h, keystoreFile)] = file{r.Keystores[h.Name] + r.CrossSigned, secret}
	}
	edit(trustFile, public, trust)
	edit("prometheus/"+trustFile, public, r.withoutOldCA)
	all["prometheus/"+tokenFile] = file{token, secret}
	if r.NewCA != "" {
		all[clientTrustFile] = file{r.withoutOldCA(all[trustFile].text), public}
	}
	if s == started {
		return all, errors.Join(errs...)
	}
	edit(secretsFile, secret, r.withNewSecrets)
	edit(adminFile, secret, r.withNewAdminPassword)
	edit(adminLibrdkafkaFile, secret, r.withNewAdminPassword)
	if r.NewCA != "" {
		all[caKeyFile] = file{r.NewCAKey, secret}
	}
	pinned := *l
	pinned.Fingerprint = l.fingerprint(r.Old[servicesKey])
	all[layoutFile] = pinned.file()
	return all, errors.Join(errs...)
}

func withoutInterimSettings(text string) string {
	const block = `(?s)(\r?\n)?# BEGIN of the interim settings\..*?# END of the interim settings\.(\r?\n)?`
	return regexp.MustCompile(block).ReplaceAllString(text, "")
}

func withInterimSettings(text string) string {
	return strings.TrimSuffix(withoutInterimSettings(text), "\n") + "\n" + interimSettings
}

func (r *rotation) withNewSecrets(text string) string {
	for _, name := range clikit.SortedKeys(r.New) {
		line := regexp.MustCompile(`(?m)^[ \t]*` + regexp.QuoteMeta(name) + `[ \t=:][^\r\n]*`)
		text = line.ReplaceAllLiteralString(text, name+"="+r.New[name])
	}
	return text
}

// withNewAdminPassword keeps a password that the user has chosen.
func (r *rotation) withNewAdminPassword(text string) string {
	old := regexp.MustCompile(`(?m)(password="?)` + regexp.QuoteMeta(r.Old[adminKey]) + `("|\r?$)`)
	return old.ReplaceAllString(text, "${1}"+r.New[adminKey]+"${2}")
}

// withNewCA and withoutOldCA edit a truststore. In ca.pem, the certificate of ca-key.pem must be the first one.
func (r *rotation) withNewCA(text string) string { return r.omitting(text, r.NewCA) + r.NewCA }

func (r *rotation) withoutOldCA(text string) string {
	return r.NewCA + r.omitting(text, r.NewCA, r.OldCA)
}

// omitting returns a truststore without some certificates. It keeps the truststore of the user's own CA as it is.
func (r *rotation) omitting(truststore string, omitted ...string) (text string) {
	if r.NewCA == "" {
		return truststore
	}
	for _, c := range certificates([]byte(truststore)) {
		block := string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c.Raw}))
		if !slices.Contains(omitted, block) {
			text += block
		}
	}
	return text
}
