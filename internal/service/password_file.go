package service

import (
	"bytes"
	"crypto/md5"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/moldau/moldau/internal/codec/textfile"
	"github.com/moldau/moldau/internal/java/properties"
	"github.com/moldau/moldau/internal/security/jaas"
)

const (
	// BasicExtension is Kafka Connect's REST extension for basic authentication.
	BasicExtension = "org.apache.kafka.connect.rest.basic.auth.extension.BasicAuthSecurityRestExtension"
	jaasSetting    = "java.security.auth.login.config"
	// passwordReloadInterval is the minimum time between two reads of the password file.
	passwordReloadInterval = time.Second
)

// passwordFile verifies callers against a properties file of users and passwords.
type passwordFile struct {
	host *Host
	name string
	// jetty selects the format of Confluent Schema Registry: a password, which may be hashed, and
	// then roles. In Kafka Connect's format, the whole value is the password.
	jetty bool
	roles []string // a user needs one of these roles; empty admits all users
	due   func() bool
	users atomic.Pointer[map[string]storedPassword]
}

type storedPassword struct {
	digest [sha256.Size]byte
	ofMD5  bool // digest covers the password's MD5 hash, in hexadecimal
}

// usesBasicExtension reports whether the settings enable Kafka Connect's basic authentication.
func (s *Settings) usesBasicExtension() bool {
	return s.table["rest.extension.classes"].Kind == List && slices.Contains(s.List("rest.extension.classes"), BasicExtension)
}

// newPasswordFile returns the password file that the settings select, or nil.
func newPasswordFile(h *Host) (*passwordFile, error) {
	s := h.Settings
	p := &passwordFile{host: h, name: s.Text("moldau.http.password.file"), jetty: !s.usesBasicExtension(), due: h.every(passwordReloadInterval)}
	if p.roles = s.List("authentication.roles"); slices.Contains(p.roles, "*") || slices.Contains(p.roles, "**") {
		p.roles = nil
	}
	section := s.Text("authentication.realm")
	if !p.jetty {
		section = "KafkaConnect"
	}
	if config := h.jaasFile(); p.name == "" && config != "" && (section != "" && h.method() == "BASIC" || s.Given(jaasSetting)) {
		if err := p.readJAAS(config, section); err != nil {
			return nil, fmt.Errorf("%s %s: %w", jaasSetting, config, err)
		}
	}
	const how = "set moldau.http.password.file, or a JAAS file in " + jaasSetting
	switch {
	case p.name == "" && s.usesBasicExtension():
		return nil, errors.New("the basic authentication extension in rest.extension.classes requires a password file: " + how)
	case p.roles != nil && (p.name == "" || !p.jetty):
		return nil, errors.New("authentication.roles requires a password file with roles: " + how)
	case p.name == "":
		return nil, nil
	case h.method() != "BASIC":
		return nil, errors.New("a password file requires authentication.method=BASIC")
	}
	return p, p.load()
}

// jaasFile returns the name of the JAAS file, from the settings or from the Java options that the
// replaced system reads.
func (h *Host) jaasFile() (name string) {
	if name = h.Settings.Text(jaasSetting); name != "" || h.edges.Getenv == nil {
		return name
	}
	for _, variable := range []string{"JAVA_TOOL_OPTIONS", "KAFKA_OPTS", h.def.OptionsVariable} {
		for option := range strings.FieldsSeq(h.edges.Getenv(variable)) {
			if file, ok := strings.CutPrefix(strings.Trim(option, `"'`), "-D"+jaasSetting+"="); ok {
				name = strings.Trim(file, `="'`)
			}
		}
	}
	return name
}

// readJAAS takes the name and the format of the password file from a section of a JAAS file.
func (p *passwordFile) readJAAS(config, section string) error {
	b, err := p.host.ReadFile(config)
	if err != nil {
		return err
	}
	sections, err := jaas.Sections(b)
	if err != nil {
		return err
	}
	logins, err := jaas.ParseAll(sections[section])
	if err != nil {
		return fmt.Errorf("no section %q: authentication.realm names the section, which is KafkaConnect for the REST extension", section)
	}
	if len(logins) != 1 || !strings.HasSuffix(logins[0].Module, ".PropertyFileLoginModule") || logins[0].Options["file"] == "" {
		return fmt.Errorf(`section %s must consist of one PropertyFileLoginModule with file="…": other login modules are not supported`, section)
	}
	p.name, p.jetty = logins[0].Options["file"], strings.Contains(logins[0].Module, ".jetty.")
	return nil
}

// load reads the users. A file that cannot be read admits no user, so that an error cannot undo the
// removal of a user.
func (p *passwordFile) load() error {
	users, err := p.read()
	p.users.Store(&users)
	if err != nil {
		return fmt.Errorf("password file %s: %w", p.name, err)
	}
	return nil
}

func (p *passwordFile) read() (map[string]storedPassword, error) {
	b, err := p.host.ReadFile(p.name)
	if err != nil {
		return nil, err
	}
	lines, err := properties.Parse(p.name, bytes.NewReader(b))
	if errors.Is(err, textfile.ErrEncoding) {
		return nil, err
	}
	if err != nil {
		return nil, errors.New("not a valid properties file") // the cause could quote a password
	}
	if len(lines) == 0 {
		return nil, errors.New("the file has no users")
	}
	users := map[string]storedPassword{}
	for _, line := range lines {
		stored, admitted, err := p.parse(line.Value)
		if err != nil {
			return nil, fmt.Errorf("line %d: %w", line.Line, err)
		}
		if delete(users, line.Name); admitted {
			users[line.Name] = stored
		}
	}
	return users, nil
}

// parse returns the password of a line, and whether the line's roles admit the user.
func (p *passwordFile) parse(password string) (stored storedPassword, admitted bool, err error) {
	if admitted = p.roles == nil; p.jetty {
		parts := strings.Split(password, ",")
		admitted = admitted || slices.ContainsFunc(parts[1:], func(role string) bool { return slices.Contains(p.roles, strings.TrimSpace(role)) })
		password = strings.TrimSpace(parts[0])
		switch kind, rest, ok := strings.Cut(password, ":"); {
		case ok && kind == "MD5":
			password, stored.ofMD5 = strings.ToLower(rest), true
		case ok && kind == "OBF":
			password = deobfuscate(rest)
		case ok && (kind == "CRYPT" || kind == "MD"):
			return stored, false, fmt.Errorf("%s passwords are not supported: use plain text, MD5 or OBF", kind)
		}
	}
	if password == "" {
		return stored, false, errors.New("expected user: password")
	}
	stored.digest = sha256.Sum256([]byte(password))
	return stored, admitted, nil
}

// deobfuscate decodes Jetty's OBF format, in which four digits in base 36 encode a byte. It returns
// "" for invalid text.
func deobfuscate(text string) string {
	var out []byte
	for text != "" {
		rest, high := strings.CutPrefix(text, "U")
		n, err := strconv.ParseUint(rest[:min(4, len(rest))], 36, 32)
		if err != nil || len(rest) < 4 {
			return ""
		}
		b := byte((n/256 + n%256 - 254) / 2)
		if high {
			b = byte(n >> 8)
		}
		out, text = append(out, b), rest[4:]
	}
	return string(out)
}

// admits reports whether a user has this password and a required role.
func (p *passwordFile) admits(user, password string) bool {
	stored, known := p.current()[user]
	if stored.ofMD5 {
		sum := md5.Sum([]byte(password))
		password = hex.EncodeToString(sum[:])
	}
	digest := sha256.Sum256([]byte(password))
	return subtle.ConstantTimeCompare(digest[:], stored.digest[:]) == 1 && known
}

// current returns the users, and reads the file again if that is due.
func (p *passwordFile) current() map[string]storedPassword {
	if p.due() {
		if err := p.load(); err != nil {
			p.host.Logger.Error("cannot read the password file; all callers are rejected", "error", err)
		}
	}
	return *p.users.Load()
}
