// Package setting defines the properties of the SQL service, and the rules by which a session
// overrides them. The names are ksqlDB's, except for those that start with "moldau.".
package setting

import (
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/moldau/moldau/internal/security/redact"
	"github.com/moldau/moldau/internal/service"
	"github.com/moldau/moldau/sql/internal/sqlerr"
)

// Values holds properties by their canonical names.
type Values map[string]string

// fixed returns the settings that every new command stores, because their absence means an earlier behavior.
func fixed() Values { return Values{Watermarks: "true", PushDown: "true"} }

// IsFixed reports whether only a stored command can have another value for a setting.
func IsFixed(name string) bool { return fixed()[name] != "" }

// Of returns the values of a server, including the defaults.
func Of(s *service.Settings) Values {
	v := fixed()
	for _, row := range slices.Concat(sessionSettings(), serverSettings()) {
		switch row.Kind {
		case service.Text:
			v[row.Name] = s.Text(row.Name)
		case service.Number:
			v[row.Name] = strconv.FormatInt(s.Number(row.Name), 10)
		case service.Millis:
			v[row.Name] = strconv.FormatInt(s.Millis(row.Name).Milliseconds(), 10)
		case service.Bool:
			v[row.Name] = strconv.FormatBool(s.Bool(row.Name))
		case service.List:
			v[row.Name] = strings.Join(s.List(row.Name), ",")
		}
		if v[row.Name] == "" {
			delete(v, row.Name)
		}
	}
	return v
}

// Bool returns the value of a boolean property.
func (v Values) Bool(name string) bool { return strings.EqualFold(v[name], "true") }

// The values of Rules.
const (
	StandardRules = "standard" // PostgreSQL's rules
	KsqlDBRules   = "ksqldb"   // also the rules of a stored command that lacks the setting
)

// The values of BadRecords.
const (
	Stop = "stop"
	Skip = "skip"
)

// Standard reports whether the standard rules apply. Strict mode excludes them.
func (v Values) Standard() bool {
	return strings.EqualFold(v[Rules], StandardRules) && !v.Bool(Strict)
}

// Number returns the value of an integer property.
func (v Values) Number(name string) int64 {
	n, _ := strconv.ParseInt(v[name], 10, 64) // validated when it was set
	return n
}

// Millis returns the value of a duration.
func (v Values) Millis(name string) time.Duration {
	return time.Duration(v.Number(name)) * time.Millisecond
}

// With returns the values with overrides applied. It may return v itself.
func (v Values) With(overrides Values) Values {
	if len(overrides) == 0 {
		return v
	}
	all := Values{}
	maps.Copy(all, v)
	maps.Copy(all, overrides)
	return all
}

// OfStatements returns the values that can affect a statement. They hold no secrets.
func (v Values) OfStatements() Values {
	some := fixed()
	for _, row := range sessionSettings() {
		if value, ok := v[row.Name]; ok {
			some[row.Name] = value
		}
	}
	return some
}

// Shown returns a value without secrets.
func (v Values) Shown(name string) string {
	if redact.IsSecretName(name) || name == RegistryUserInfo || name == RegistryToken {
		return "[hidden]"
	}
	return redact.Text(v[name])
}

const streamsPrefix = "ksql.streams."

// Canonical returns the name under which a property is stored. Properties of Kafka Streams and its
// consumers may be written with or without their prefixes.
func Canonical(name string) string {
	name = strings.ToLower(strings.TrimSpace(name))
	if rest, ok := strings.CutPrefix(name, streamsPrefix); ok || !strings.HasPrefix(name, "ksql.") && !strings.HasPrefix(name, "moldau.") {
		rest = strings.TrimPrefix(rest, "consumer.")
		if rest == "statestore.cache.max.bytes" {
			return CacheBytes
		}
		return streamsPrefix + rest
	}
	return name
}

// Find returns the definition of a property, or an error if a session may not set it. server holds the
// server's values. The definition is nil for a tuning property of ksqlDB or Kafka's Java clients, which
// is accepted but has no effect.
func Find(server Values, name string) (*service.Setting, error) {
	canonical := Canonical(name)
	listed := func(list string) bool {
		return server[list] != "" && slices.ContainsFunc(strings.Split(server[list], ","), func(other string) bool { return Canonical(other) == canonical })
	}
	if listed(denylist) || server[allowlist] != "" && !listed(allowlist) {
		return nil, sqlerr.New(sqlerr.Property, nil, "the server's configuration does not allow overriding the property %s", name)
	}
	rows := sessionSettings()
	if i := slices.IndexFunc(rows, func(row service.Setting) bool { return row.Name == canonical }); i >= 0 {
		return &rows[i], nil
	}
	return nil, checkOther(name, canonical)
}

// Check is like Find, but also validates a value. It reports whether the property has an effect.
func Check(server Values, name, value string) (effective bool, err error) {
	reject := func(format string, args ...any) (bool, error) {
		return false, sqlerr.New(sqlerr.Property, nil, format, args...)
	}
	row, err := Find(server, name)
	if row == nil {
		return false, err
	}
	n, notNumber := strconv.ParseInt(value, 10, 64)
	switch {
	case row.OneOf != nil && !slices.Contains(row.OneOf, strings.ToLower(value)):
		return reject("invalid value %q for the property %s: must be %s", value, name, strings.Join(slices.DeleteFunc(slices.Clone(row.OneOf), func(s string) bool { return s == "" }), " or "))
	case row.Kind == service.Bool && !strings.EqualFold(value, "true") && !strings.EqualFold(value, "false"):
		return reject("invalid value %q for the property %s: must be true or false", value, name)
	case (row.Kind == service.Number || row.Kind == service.Millis) && (notNumber != nil || n < 0):
		return reject("invalid value %q for the property %s: must be a whole number", value, name)
	}
	return true, nil
}

// checkOther returns an error unless a session may set a property without any effect.
func checkOther(name, canonical string) error {
	serverOnly := slices.ContainsFunc(serverSettings(), func(row service.Setting) bool { return row.Name == canonical }) ||
		slices.ContainsFunc([]string{"bootstrap.", "security.", "sasl.", "ssl.", "auth"}, func(word string) bool { return strings.Contains(canonical, word) })
	if serverOnly {
		return sqlerr.New(sqlerr.Property, nil, "the property %s cannot be set for a session", name).Suggest("set it in the server's configuration")
	}
	var names []string
	for _, row := range sessionSettings() {
		names = append(names, row.Name, strings.TrimPrefix(row.Name, streamsPrefix))
	}
	tuning := []string{streamsPrefix, "ksql.query.", "ksql.functions.", "ksql.transient.", "ksql.runtime.", "ksql.suppress.", "ksql.queryanonymizer.", "request.ksql."}
	if sqlerr.Closest(strings.ToLower(name), names) == "" && slices.ContainsFunc(tuning, func(prefix string) bool { return strings.HasPrefix(canonical, prefix) }) {
		return nil
	}
	return sqlerr.New(sqlerr.Property, nil, "the property %s does not exist", name).DidYouMean(strings.ToLower(name), names)
}
