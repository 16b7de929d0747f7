package sql

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/go-sql-driver/mysql"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/moldau/moldau/connect/sdk"
)

// writes reports whether c is the configuration of a sink.
func writes(c *sdk.Config) bool { return c.Text("insert.mode") != "" }

// privilege is a table privilege that a connector needs, with a statement that requires it.
type privilege struct{ name, statement string }

// privileges returns the privileges that a configuration needs on an existing table. The statements
// are run with EXPLAIN only, which checks the privileges and changes nothing.
func (d *dialect) privileges(c *sdk.Config, table string, columns []string) []privilege {
	t := d.table(table)
	out := []privilege{{"SELECT", "SELECT * FROM " + t + " WHERE 1=0"}}
	if !writes(c) {
		return out
	}
	mode := c.Lower("insert.mode")
	if mode != "update" {
		out = append(out, privilege{"INSERT", "INSERT INTO " + t + " SELECT * FROM " + t + " WHERE 1=0"})
	}
	if mode != "insert" {
		update := privilege{name: "UPDATE"}
		if len(columns) > 0 {
			update.statement = fmt.Sprintf("UPDATE %s SET %s=NULL WHERE 1=0", t, d.identifier(columns[0]))
		}
		out = append(out, update)
	}
	if c.Bool("delete.enabled") {
		out = append(out, privilege{"DELETE", "DELETE FROM " + t + " WHERE 1=0"})
	}
	return out
}

// missing returns a message that names the privilege that the user is missing on a table, or "" if
// it finds none.
func (d *dialect) missing(ctx context.Context, db *sql.DB, c *sdk.Config, table string) string {
	if d.name == "sqlite" {
		return ""
	}
	columns, err := d.columns(ctx, db, table)
	if err != nil && strings.Contains(err.Error(), rowSecurityRemedy) {
		return err.Error()
	}
	if err == nil && columns == nil {
		if creates(c) && d.name == "postgresql" {
			return d.mayCreate(ctx, db, table)
		}
		return ""
	}
	needs := d.privileges(c, table, columns)
	var names []string
	for _, r := range needs {
		names = append(names, r.name)
	}
	if d.name == "mysql" { // without a privilege, MySQL does not reveal whether the table exists
		if creates(c) {
			names = append(names, "CREATE")
		}
		if evolves(c) {
			names = append(names, "ALTER")
		}
	}
	for _, r := range needs {
		if r.statement == "" {
			continue
		}
		_, err := db.ExecContext(ctx, "EXPLAIN "+r.statement)
		if isDenied(err) {
			return d.grant(ctx, db, err, strings.Join(names, ", "), table)
		}
	}
	return ""
}

// isDenied reports whether err is caused by a missing privilege.
func isDenied(err error) bool {
	var pg *pgconn.PgError
	var my *mysql.MySQLError
	return errors.As(err, &pg) && pg.Code == "42501" || errors.As(err, &my) && slices.Contains([]uint16{1044, 1142, 1143, 1227, 1370}, my.Number)
}

// hidesRows reports whether PostgreSQL rejected a statement because row_security is off and a policy
// would hide rows.
func hidesRows(err error) bool {
	var pg *pgconn.PgError
	return errors.As(err, &pg) && pg.Code == "42501" && pg.Routine == "check_enable_rls"
}

const rowSecurityRemedy = "run ALTER ROLE with BYPASSRLS for the user, or add options=-c%20row_security=on to connection.url to use only the visible rows"

var deniedObject = regexp.MustCompile(`permission denied for (schema|database|sequence) "?([^"]+)"?`)

// grant returns the message for a missing privilege, including the GRANT statement.
func (d *dialect) grant(ctx context.Context, db *sql.DB, err error, privileges, table string) string {
	object, user, space := d.table(table), d.user(ctx, db), ""
	if d.name == "mysql" && !strings.Contains(table, ".") && db.QueryRowContext(ctx, "SELECT DATABASE()").Scan(&space) == nil {
		object = d.identifier(space) + "." + object
	}
	if m := deniedObject.FindStringSubmatch(err.Error()); m != nil {
		privileges = map[string]string{"schema": "USAGE", "database": "CONNECT", "sequence": "USAGE"}[m[1]]
		object = strings.ToUpper(m[1]) + " " + d.identifier(m[2])
	}
	return fmt.Sprintf("the user is missing a privilege on table %s: GRANT %s ON %s TO %s", table, privileges, object, user)
}

// mayCreate returns a message if PostgreSQL does not allow the user to create the table, and ""
// otherwise.
func (d *dialect) mayCreate(ctx context.Context, db *sql.DB, table string) string {
	space, _, qualified := strings.Cut(table, ".")
	if !qualified {
		space = ""
	}
	may := true
	err := db.QueryRowContext(ctx, "SELECT nspname, has_schema_privilege(oid, 'CREATE') FROM pg_namespace WHERE nspname = COALESCE(NULLIF($1, ''), current_schema(), 'public')", space).Scan(&space, &may)
	if err != nil || may {
		return ""
	}
	return fmt.Sprintf("the user may not create table %s: GRANT CREATE ON SCHEMA %s TO %s", table, d.identifier(space), d.user(ctx, db))
}

// user returns the current user in the form that GRANT expects.
func (d *dialect) user(ctx context.Context, db *sql.DB) string {
	name := "…"
	if d.name == "postgresql" {
		if db.QueryRowContext(ctx, "SELECT current_user").Scan(&name) == nil {
			name = d.identifier(name)
		}
		return name
	}
	if db.QueryRowContext(ctx, "SELECT CURRENT_USER()").Scan(&name) != nil {
		return name
	}
	at := strings.LastIndexByte(name, '@')
	return fmt.Sprintf("'%s'@'%s'", name[:max(at, 0)], name[at+1:])
}

// withGrant returns an error with the required GRANT statement if err is caused by a missing
// privilege. Otherwise it returns classify(err).
func (d *dialect) withGrant(ctx context.Context, db *sql.DB, c *sdk.Config, table string, err error) error {
	if !isDenied(err) || hidesRows(err) {
		return classify(err)
	}
	if text := d.missing(ctx, db, c, table); text != "" {
		return errors.New(text)
	}
	if m := regexp.MustCompile(`(\w+) command denied`).FindStringSubmatch(err.Error()); m != nil {
		return errors.New(d.grant(ctx, db, err, m[1], table))
	}
	return classify(err)
}

// tableProblems checks the privileges on the tables that a configuration names.
func tableProblems(ctx context.Context, db *sql.DB, d *dialect, c *sdk.Config) []sdk.Problem {
	names := c.List("table.whitelist")
	if writes(c) {
		names = nil
		for _, topic := range c.List("topics") {
			if name, err := tableName(c, topic, nil); err == nil { // otherwise each record names its table
				names = append(names, name)
			}
		}
	}
	for _, table := range names {
		for _, part := range splitName(table) {
			if err := d.checkName(part); err != nil && writes(c) && c.Text("transforms") == "" {
				return []sdk.Problem{{Key: formatKey, Text: err.Error()}}
			}
		}
		if text := d.missing(ctx, db, c, table); text != "" {
			return []sdk.Problem{{Key: "connection.user", Text: text}}
		}
	}
	if query := c.Text("query"); query != "" {
		_, err := db.ExecContext(ctx, "EXPLAIN "+query)
		if isDenied(err) {
			return []sdk.Problem{{Key: "connection.user", Text: "the user may not run the query: " + classify(err).Error()}}
		}
	}
	return nil
}
