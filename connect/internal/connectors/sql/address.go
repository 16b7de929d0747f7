package sql

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"net"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	_ "time/tzdata" // time zones for hosts without a zone database

	"github.com/go-sql-driver/mysql"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/moldau/moldau/connect/sdk"
)

// connectionKeys returns the properties that the source and the sink share.
func connectionKeys() []sdk.Key {
	return []sdk.Key{
		{Name: "connection.url", Need: true, Group: "Database", Doc: "The JDBC URL of the database: jdbc:postgresql://host:port/name, jdbc:mariadb://host:port/name, jdbc:mysql://… or jdbc:sqlite:/path."},
		{Name: "connection.user", Also: []string{"connection.username"}, Group: "Database", Doc: "The user name for authenticating to the server."},
		{Name: "db.timezone", Also: []string{"use.time.zone", "database.time_zone"}, Default: "UTC", Check: func(v string) error { _, err := zoneOf(v); return err }, Group: "Database", Doc: "The time zone of timestamps that have none, such as Europe/Prague or +02:00. SQLite always uses UTC."},
		{Name: "connection.password", Type: sdk.Password, Group: "Database", Doc: "The password of the database user."},
	}
}

// noEffect lists the properties of the Java connectors that tune JDBC or request behavior that
// always applies here.
var noEffect = []string{
	"dialect.name", "connection.attempts", "connection.backoff.ms", "connection.oracle.net.encryption.client", "connection.provider", "hibernate.connection.provider_class",
	"connection.pool.min_size", "connection.pool.max_size", "connection.pool.acquire_increment", "connection.pool.timeout", "mssql.use.merge.holdlock", "trim.sensitive.log"}

// zoneOf looks up a time zone. It normalizes the aliases of UTC, which not every server knows.
func zoneOf(name string) (*time.Location, error) {
	switch name = strings.TrimSpace(name); strings.ToUpper(name) {
	case "ETC/UTC", "GMT", "Z":
		return time.UTC, nil
	}
	if at, err := time.Parse("-07:00", name); err == nil {
		_, offset := at.Zone()
		return time.FixedZone(name, offset), nil
	}
	return time.LoadLocation(name)
}

// open opens the configured database.
func open(c *sdk.Config) (*sql.DB, *dialect, error) {
	scheme, rest := splitURL(c)
	if scheme == "sqlite" {
		if c.Host.Files.Limited() && opensFiles.MatchString(c.Text("query")) {
			return nil, nil, errors.New("the worker limits files, so query must not have an ATTACH or VACUUM statement")
		}
		db, err := openSQLite(strings.TrimPrefix(rest, "//"), writes(c))
		return db, sqlite(), err
	}
	if !slices.Contains([]string{"postgresql", "postgres", "mysql", "mariadb"}, scheme) {
		if !strings.HasPrefix(rest, "//") && !strings.HasPrefix(c.Text("connection.url"), "jdbc:") {
			return nil, nil, errAddress
		}
		return nil, nil, fmt.Errorf("database type %s is not supported: must be postgresql, mariadb, mysql or sqlite", scheme)
	}
	a, err := parseAddress(scheme, rest)
	if err != nil {
		return nil, nil, err
	}
	a.user, a.password = cmp.Or(c.Text("connection.user"), a.user), cmp.Or(c.Text("connection.password"), a.password)
	if a.zone, err = zoneOf(c.Text("db.timezone")); err != nil {
		return nil, nil, err
	}
	if strings.HasPrefix(scheme, "postgres") {
		db, err := openPostgres(a, c)
		return db, postgres().in(a.zone), err
	}
	db, err := openMySQL(a, writes(c))
	return db, mariadb().in(a.zone), err
}

func openSQLite(path string, writes bool) (*sql.DB, error) {
	if path == "" {
		return nil, errors.New("jdbc:sqlite: must be followed by a file path")
	}
	if writes && strings.HasPrefix(path, ":memory:") {
		return nil, errors.New("an in-memory SQLite database would lose all records: use the path of a file")
	}
	u := url.URL{Scheme: "file", Opaque: (&url.URL{Path: path}).EscapedPath(), RawQuery: "_pragma=busy_timeout(10000)&_pragma=journal_mode(WAL)&_txlock=immediate"}
	if !writes { // a source never creates the file, and can read a read-only file
		u.RawQuery = "_pragma=busy_timeout(10000)&mode=rw"
	}
	file, err := newSQLiteFile(u.String())
	return sql.OpenDB(file), err
}

// address is a parsed JDBC URL.
type address struct {
	scheme         string
	hosts          []string // host or host:port
	database       string
	user, password string
	zone           *time.Location
	parameters     map[string]string // the parameters that have not been taken yet
}

// errAddress does not quote the URL, which may contain a password.
var errAddress = errors.New("connection.url is not a valid database URL: expected a URL such as jdbc:postgresql://host:port/name")

// parseAddress parses the part of a URL after its scheme. As in the JDBC drivers, the last value of
// a repeated parameter applies.
func parseAddress(scheme, text string) (*address, error) {
	text, query, _ := strings.Cut(text, "?")
	authority, database, _ := strings.Cut(strings.TrimPrefix(text, "//"), "/")
	if !strings.HasPrefix(text, "//") {
		if !strings.HasPrefix(scheme, "postgres") || strings.Contains(text, ":") {
			return nil, errAddress
		}
		authority, database = "localhost", strings.TrimPrefix(text, "/") // jdbc:postgresql:name
	}
	a := &address{scheme: scheme, parameters: map[string]string{}}
	var wrong error
	unescape := func(f func(string) (string, error), text string) string {
		out, err := f(text)
		wrong = cmp.Or(wrong, err)
		return out
	}
	if at := strings.LastIndexByte(authority, '@'); at >= 0 {
		user, password, _ := strings.Cut(authority[:at], ":")
		a.user, a.password, authority = unescape(url.PathUnescape, user), unescape(url.PathUnescape, password), authority[at+1:]
	}
	a.hosts, a.database = strings.Split(authority, ","), unescape(url.PathUnescape, database)
	for _, host := range a.hosts {
		if u, err := url.Parse("//" + host); err != nil || u.Hostname() == "" || strings.Contains(host, "(") {
			return nil, errAddress
		}
	}
	for pair := range strings.SplitSeq(query, "&") {
		if name, value, _ := strings.Cut(pair, "="); name != "" {
			a.parameters[name] = unescape(url.QueryUnescape, value)
		}
	}
	if wrong != nil {
		return nil, errors.New("connection.url has an invalid escape sequence: write % as %25")
	}
	a.user, a.password = cmp.Or(a.take("user"), a.user), cmp.Or(a.take("password"), a.password)
	return a, nil
}

// take removes a parameter and returns its value, or "" if it is not set.
func (a *address) take(name string) string {
	value := a.parameters[name]
	delete(a.parameters, name)
	return value
}

// choice takes a parameter that must have one of the given values, in any case.
func (a *address) choice(name string, values ...string) (string, error) {
	value, given := a.parameters[name]
	delete(a.parameters, name)
	if !given {
		return "", nil
	}
	if value == "" && values[0] == "true" { // a flag without a value
		return "true", nil
	}
	if i := slices.IndexFunc(values, func(v string) bool { return strings.EqualFold(v, value) }); i >= 0 {
		return values[i], nil
	}
	return "", fmt.Errorf("connection.url: the parameter %s must be one of %s", name, strings.Join(values, ", "))
}

// timeout takes a parameter that holds a number of units.
func (a *address) timeout(name string, unit time.Duration) (time.Duration, error) {
	n, err := strconv.ParseUint(cmp.Or(a.take(name), "0"), 10, 31)
	if err != nil {
		return 0, fmt.Errorf("connection.url: the parameter %s must be a whole number", name)
	}
	return time.Duration(n) * unit, nil
}

// connectTimeout applies if the URL sets no timeout for connecting.
const connectTimeout = 30 * time.Second

// finish rejects the remaining parameters, except the space-separated names in ignored. remedies
// holds advice for some names.
func (a *address) finish(ignored string, remedies map[string]string) error {
	for _, name := range sdk.SortedKeys(a.parameters) {
		switch {
		case slices.Contains(strings.Fields(ignored), name):
		case remedies[name] != "":
			return fmt.Errorf("connection.url: the parameter %s is not supported: %s", name, remedies[name])
		default:
			return fmt.Errorf("connection.url: the parameter %s is not supported", name)
		}
	}
	return nil
}

// check connects to the database. It reports the property that makes the connection fail, or a
// missing privilege.
func check(ctx context.Context, c *sdk.Config) []sdk.Problem {
	problem := func(key, format string, args ...any) []sdk.Problem {
		return []sdk.Problem{{Key: key, Text: fmt.Sprintf(format, args...)}}
	}
	db, d, err := open(c)
	if err == nil {
		defer db.Close()
		if err = db.PingContext(ctx); err == nil {
			return tableProblems(ctx, db, d, c)
		}
	}
	if db == nil {
		return problem("connection.url", "%s", strings.TrimPrefix(err.Error(), "connection.url: "))
	}
	var pg *pgconn.PgError
	var my *mysql.MySQLError
	var dns *net.DNSError
	file := strings.TrimPrefix(strings.TrimPrefix(strings.TrimPrefix(c.Text("connection.url"), "jdbc:"), "sqlite:"), "//")
	switch {
	case errors.As(err, &dns):
		return problem("connection.url", "cannot resolve the host %s", dns.Name)
	case errors.As(err, &pg) && pg.Code[:2] == "28", errors.As(err, &my) && (my.Number == 1045 || my.Number == 1698):
		return problem("connection.password", "the database rejected the user name or password")
	case errors.As(err, &my) && my.Number == 1298:
		return problem("db.timezone", "the server does not know this time zone: load the time zone tables with mysql_tzinfo_to_sql")
	case errors.As(err, &pg) && pg.Code == "3D000", errors.As(err, &my) && my.Number == 1049:
		return problem("connection.url", "the database does not exist")
	case errors.As(err, &pg) && pg.Code == "42501":
		m := deniedObject.FindStringSubmatch(pg.Message)
		if m == nil {
			break
		}
		return problem("connection.user", "the user may not connect to this database: GRANT CONNECT ON DATABASE %s TO %s", d.identifier(m[2]), d.identifier(c.Text("connection.user")))
	case errors.As(err, &my) && my.Number == 1044:
		m := regexp.MustCompile(`user ('.*'@'.*') to database '(.*)'`).FindStringSubmatch(my.Message)
		if m == nil {
			break
		}
		var privileges []string
		for _, r := range d.privileges(c, "", nil) {
			privileges = append(privileges, r.name)
		}
		if creates(c) {
			privileges = append(privileges, "CREATE")
		}
		return problem("connection.user", "the user may not use this database: GRANT %s ON %s.* TO %s", strings.Join(privileges, ", "), d.identifier(m[2]), m[1])
	case d != nil && d.name == "sqlite" && strings.Contains(err.Error(), "readonly"):
		return problem("connection.url", "the file %s is read-only for the worker: chmod or chown the file and its directory", file)
	case d != nil && d.name == "sqlite" && strings.Contains(err.Error(), "unable to open"):
		if !writes(c) {
			return problem("connection.url", "the file %s does not exist or is not readable by the worker", file)
		}
		return problem("connection.url", "cannot create the file %s: its directory does not exist or is not writable by the worker", file)
	}
	return problem("connection.url", "cannot connect to the database: %v", classify(err))
}
