package pgwire

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/moldau/moldau/sql/internal/sqlerr"
)

// serverVersion is the version of PostgreSQL whose system catalog the server presents.
const serverVersion = "15.0"

// settings holds the run-time parameters of a connection, by their names in lower case.
type settings struct {
	current, initial map[string]string
	beforeLocal      map[string]string // the values that the end of the transaction restores
	reported         map[string]string
}

// fixedSettings returns the parameters that SET cannot change. SET accepts values for those that
// drivers set without depending on the result.
func fixedSettings() map[string]string {
	return map[string]string{
		"server_version": serverVersion, "server_version_num": "150000", "server_encoding": "UTF8", "client_encoding": "UTF8", "integer_datetimes": "on",
		"standard_conforming_strings": "on", "is_superuser": "off", "in_hot_standby": "off", "datestyle": "ISO, MDY", "max_identifier_length": "255",
		"max_index_keys": "32", "lc_collate": "C", "lc_ctype": "C.UTF-8", "version": "PostgreSQL " + serverVersion + " (Moldau SQL)",
	}
}

func newSettings(user, database, pid string) settings {
	s := settings{current: fixedSettings(), beforeLocal: map[string]string{}, reported: map[string]string{}}
	maps.Copy(s.current, map[string]string{
		"session_authorization": user, "database": cmp.Or(database, user), "pid": pid,
		"statement_timeout": "0", "default_transaction_read_only": "off", "timezone": "UTC",
		// The following parameters have no effect.
		"application_name": "", "intervalstyle": "postgres", "search_path": "public", "extra_float_digits": "1", "bytea_output": "hex",
		"client_min_messages": "notice", "transaction_isolation": "read committed", "default_transaction_isolation": "read committed", "transaction_read_only": "off",
		"lock_timeout": "0", "idle_in_transaction_session_timeout": "0", "row_security": "on", "jit": "off", "synchronous_commit": "on",
	})
	return s
}

func (s *settings) has(name string) bool {
	_, ok := s.current[name]
	return ok
}

func (s *settings) isOn(name string) bool {
	return slices.Contains([]string{"on", "true", "yes", "1"}, strings.ToLower(s.current[name]))
}

// timeout returns statement_timeout, or 0 for none.
func (s *settings) timeout() time.Duration {
	d, _ := parseTimeout(s.current["statement_timeout"]) // validated by Set
	return d
}

func parseTimeout(text string) (time.Duration, error) {
	text = strings.ReplaceAll(strings.Replace(text, "min", "m", 1), " ", "")
	if _, err := strconv.Atoi(text); err == nil {
		text += "ms"
	}
	d, err := time.ParseDuration(text)
	if err != nil || d < 0 {
		return 0, errorf(codeInvalidValue, "invalid value %.40q for statement_timeout: must be a duration such as 5000 or '5s'", text)
	}
	return d, nil
}

// Setting implements pgcatalog.Session.
func (c *conn) Setting(name string) (string, error) {
	if name = strings.ToLower(name); c.settings.has(name) {
		return c.settings.current[name], nil
	}
	message := sqlerr.New(sqlerr.Property, nil, "the parameter %.100s does not exist", name)
	if near := sqlerr.Closest(name, slices.Sorted(maps.Keys(c.settings.current))); near != "" {
		message.Suggest("did you mean %s?", near)
	}
	return "", errorf(codeUndefinedObject, "%v", message)
}

// Set implements pgcatalog.Session. A name with a dot is a property of the engine.
func (c *conn) Set(name, value string) error {
	if name = strings.ToLower(name); strings.Contains(name, ".") {
		return c.session.Set(name, value)
	}
	current, err := c.Setting(name)
	_, fixed := fixedSettings()[name]
	switch upper := strings.ToUpper(value); {
	case err != nil:
		return err
	case name == "datestyle", strings.EqualFold(value, current), name == "client_encoding" && (upper == "UTF-8" || upper == "UNICODE"):
		return nil
	case fixed, name == "session_authorization", name == "database", name == "pid":
		return errorf(codeInvalidValue, "the parameter %s is always %s", name, current)
	case name == "statement_timeout":
		if _, err := parseTimeout(value); err != nil {
			return err
		}
	}
	c.settings.current[name] = strings.Clone(value)
	return nil
}

// report sends the parameters that clients track, if they have changed.
func (c *conn) report() {
	for _, name := range [...]string{
		"server_version", "server_encoding", "client_encoding", "integer_datetimes", "standard_conforming_strings", "is_superuser", "in_hot_standby",
		"DateStyle", "IntervalStyle", "TimeZone", "application_name", "session_authorization", "default_transaction_read_only",
	} {
		value := c.settings.current[strings.ToLower(name)]
		if known, ok := c.settings.reported[name]; !ok || known != value {
			c.settings.reported[name] = value
			c.wire.Send(&pgproto3.ParameterStatus{Name: name, Value: clean(value)})
		}
	}
}
