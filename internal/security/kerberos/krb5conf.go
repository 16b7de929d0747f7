package kerberos

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/moldau/moldau/internal/codec/textfile"
)

const (
	defaultConfigFile = "/etc/krb5.conf"
	defaultClockSkew  = 5 * time.Minute
	// includesMax is the maximum number of files in a configuration. It also ends include cycles.
	includesMax = 256
)

// profile holds the relations of krb5.conf. A key is the path of a relation, joined with spaces,
// such as "realms EXAMPLE.COM kdc".
type profile struct {
	source string // the files, for messages
	values map[string][]string
	files  int
}

// loadProfile reads the files that KRB5_CONFIG lists, or else /etc/krb5.conf if it exists.
func loadProfile(h Host) (*profile, error) {
	named := h.Getenv("KRB5_CONFIG")
	p := &profile{source: cmp.Or(named, defaultConfigFile), values: map[string][]string{}}
	found := false
	for _, file := range filepath.SplitList(p.source) {
		text, err := h.ReadFile(file)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err == nil {
			err = p.parse(h, file, text)
		}
		if err != nil {
			return nil, fmt.Errorf("cannot read the Kerberos configuration: %w", err)
		}
		found = true
	}
	if !found && named != "" {
		return nil, fmt.Errorf("KRB5_CONFIG names %s, which does not exist", named)
	}
	return p, nil
}

func (p *profile) parse(h Host, file string, raw []byte) error {
	if p.files++; p.files > includesMax {
		return fmt.Errorf("%s: more than %d files are included", file, includesMax)
	}
	text, err := textfile.DecodeLenient(raw) // like MIT Kerberos, treat the values as bytes
	if err != nil {
		return fmt.Errorf("%s: %w", file, err)
	}
	var path []string
	for i, line := range strings.Split(text, "\n") {
		line = strings.TrimSpace(line)
		name, value, relation := strings.Cut(line, "=")
		name, value = strings.TrimSpace(name), strings.TrimSpace(value)
		words := strings.Fields(line)
		switch {
		case line == "" || line[0] == '#' || line[0] == ';' || line == "{":
		case !relation && len(words) > 1 && (words[0] == "include" || words[0] == "includedir"):
			if err := p.include(h, strings.TrimSpace(line[len(words[0]):]), words[0] == "includedir"); err != nil {
				return fmt.Errorf("%s:%d: %w", file, i+1, err)
			}
		case line[0] == '[' && strings.Contains(line, "]"):
			path = []string{line[1:strings.Index(line, "]")]}
		case len(path) == 0: // MIT Kerberos ignores text before the first section
		case line[0] == '}' && len(path) > 1:
			path = path[:len(path)-1]
		case !relation:
			return fmt.Errorf("%s:%d: expected name = value", file, i+1)
		case value == "" || value[0] == '{':
			path = append(path, name)
		default:
			key := strings.Join(path, " ") + " " + name
			p.values[key] = append(p.values[key], strings.Trim(value, `"`))
		}
	}
	return nil
}

// include reads a file, or the files of a directory that MIT Kerberos would read.
func (p *profile) include(h Host, name string, directory bool) error {
	if !directory {
		text, err := h.ReadFile(name)
		if err != nil {
			return err
		}
		return p.parse(h, name, text)
	}
	files, err := h.ReadDir(name)
	for _, file := range files {
		if err == nil && !strings.HasPrefix(file, ".") && (strings.HasSuffix(file, ".conf") || !strings.ContainsAny(file, ".~#")) {
			err = p.include(h, filepath.Join(name, file), false)
		}
	}
	return err
}

// first returns the first value of a relation, which takes precedence, or "".
func (p *profile) first(key string) string {
	if all := p.values[key]; len(all) > 0 {
		return all[0]
	}
	return ""
}

func (p *profile) defaultRealm() string { return p.first("libdefaults default_realm") }

// clockSkew returns the tolerated difference between two clocks.
func (p *profile) clockSkew() (time.Duration, error) {
	text := p.first("libdefaults clockskew")
	if text == "" {
		return defaultClockSkew, nil
	}
	if _, err := strconv.Atoi(text); err == nil {
		text += "s"
	}
	skew, err := time.ParseDuration(text)
	if err != nil || skew <= 0 {
		return 0, fmt.Errorf("invalid value %q for clockskew in %s: must be a positive number of seconds", text, p.source)
	}
	return skew, nil
}

// kdcs returns the addresses of the KDCs that the configuration lists for a realm.
func (p *profile) kdcs(realm string) (addresses []string) {
	for _, address := range p.values["realms "+realm+" kdc"] {
		address = strings.TrimPrefix(address, "tcp/")
		if _, _, err := net.SplitHostPort(address); err != nil {
			address = net.JoinHostPort(strings.Trim(address, "[]"), "88")
		}
		addresses = append(addresses, address)
	}
	return addresses
}

// usesDNS reports whether DNS may be queried for the KDCs of a realm that lists none.
func (p *profile) usesDNS() bool {
	text := cmp.Or(p.first("libdefaults dns_lookup_kdc"), p.first("libdefaults dns_fallback"))
	return !slices.Contains([]string{"false", "no", "n", "0", "off", "nil"}, strings.ToLower(text))
}

// realmOf returns the realm that [domain_realm] assigns to a host, or "".
func (p *profile) realmOf(host string) string {
	for name := host; name != ""; {
		if realm := p.first("domain_realm " + name); realm != "" {
			return realm
		}
		if name[0] == '.' {
			name = name[1:]
		} else if i := strings.IndexByte(name, '.'); i >= 0 {
			name = name[i:]
		} else {
			break
		}
	}
	return ""
}
